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
  - package: kv/node
    func: agent.turnDriver
    old: 'use(meta).Read('
    new: 'use(meta).ReadStale('
