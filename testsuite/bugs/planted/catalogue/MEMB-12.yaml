id: MEMB-12
title: a learner is promoted before it has caught up
origin: external
source: "async-raft/async-raft#113"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
seeds: 10000
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.CaughtUp
    old: 'return p.catchUp.fast && r.sinceHeard(p) < limit && (p.catchUp.target == 0 || r.now-p.catchUp.began < limit)'
    new: 'return limit > 0'
