id: DISK-11b
title: the bound for purging is taken from the newest entries
origin: external
source: "tikv/raft-engine 2c76690 (#314), 3353011 (#288), 2bac95b (#142, effect in tikv PR#11885)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, node-failure/stopped, liveness]
specification:
  class: outside
  reason: The log cannot be opened after a crash, and a replica that does not start takes no step.
edits:
  - package: kv/wal
    func: groupIndex.oldest
    old: 'return x.extents[0].segment'
    new: 'return x.extents[len(x.extents)-1].segment'
