id: ELEC-15
title: votes of all members count together, as if there were one set of voters
origin: external
source: "ktoso/akka-raft#49; hashicorp/raft 38cb186 (#477), 6b4e320 (#526); microsoft/CCF#5929"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
seeds: 50000
specification:
  class: covered
  rule: BecomeLeader/is-quorum
edits:
  - package: raft
    func: Raft.countVotes
    old: 'switch r.config.VoteResult(r.voteOf) {'
    new: |
      granted := 1
      for i := range r.peers {
      	if r.peers[i].vote == quorum.Granted {
      		granted++
      	}
      }
      if 2*granted > len(r.config.Voters()) {
      	r.becomeLeader()
      	return
      }
      switch r.config.VoteResult(r.voteOf) {
