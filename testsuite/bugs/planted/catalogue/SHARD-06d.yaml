id: SHARD-06d
title: the epoch of a partition does not change with its nodes
origin: external
source: "tikv/tikv#6460"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, placement, liveness]
seeds: 10000
sharded: true
edits:
  - package: kv/placement
    func: Partition.with
    old: 'next.Epoch++'
    new: ''
