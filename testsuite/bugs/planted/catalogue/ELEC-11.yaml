id: ELEC-11
title: the last remaining voter becomes leader without an election or a new term
origin: external
source: "RedisLabs/raft 004c63e / PR#11"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
plan: COMM-18
specification:
  class: covered
  rule: BecomeLeader/is-candidate
edits:
  - package: raft
    func: Raft.merge
    old: 'r.configure()'
    new: |
      r.configure()
      if r.config.IsSole(uint64(r.id)) && r.role == Follower {
      	r.becomeLeader()
      }
