id: SHARD-10b
title: a driver decides on what its own replica has applied
origin: external
source: "scylladb/scylladb PR#29446"
sharded: true
seeds: 50000
oracles: [liveness]
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Driver.Turn
    old: 'Use(meta).Read('
    new: 'Use(meta).ReadStale('
