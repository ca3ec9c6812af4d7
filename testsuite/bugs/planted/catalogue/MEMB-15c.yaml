id: MEMB-15c
title: a replica is told that it was removed by a replica that does not know of it yet
origin: external
source: "logcabin 4f74c25 (#56); hashicorp/raft 99125f5"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
seeds: 10000
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.excludes
    old: '|| id.Generation() > c.config.Generation ||'
    new: '||'
