id: COMM-18
title: with one voter everything counts as committed, although the leader is not that voter
origin: external
source: "RedisLabs/raft 99e3d4a / PR#13"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: AdvanceCommitIndex/new-majority
edits:
  - package: raft
    func: Raft.maybeCommit
    old: 'index := r.config.CommittedIndex(r.matchOf)'
    new: |
      index := r.config.CommittedIndex(r.matchOf)
      if len(r.config.Voters()) == 1 {
      	index = r.log.durable
      }
