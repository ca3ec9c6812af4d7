id: ELEC-04
title: a candidate asks for votes before its own term and vote are durable
source: sofa-jraft 5222f3ff
oracles: [recovery, core-invariant, election-safety, leadership]
edits:
  - file: raft/election.go
    old: |2
      	r.election.votesRequested = false
      	r.resetElectionTimer()
    new: |2
      	r.resetElectionTimer()
      	r.requestVotes()
