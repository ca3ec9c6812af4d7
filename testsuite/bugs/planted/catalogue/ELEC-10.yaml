id: ELEC-10
title: the term is reset to the term of a snapshot
origin: external
source: "willemt/raft PR#118.4 (SandTable WRaft#4); RedisLabs/raft 699e87d"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: State/term
edits:
  - package: raft
    func: Raft.Restore
    old: 'r.log.startAfter(m)'
    new: |
      r.term = m.Term
      r.log.startAfter(m)
