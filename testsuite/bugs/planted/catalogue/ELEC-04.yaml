id: ELEC-04
title: a candidate asks for votes before its own term and vote are durable
origin: external
source: sofa-jraft 5222f3ff
quick: true
oracles: [recovery, core-invariant, election-safety, leadership]
specification:
  class: covered
  rule: RequestVote/term-durable
edits:
  - package: raft
    func: Raft.becomeCandidate
    old: |
      r.election.votesRequested = false
      r.resetElectionTimer()
    new: |
      r.resetElectionTimer()
      r.requestVotes()
