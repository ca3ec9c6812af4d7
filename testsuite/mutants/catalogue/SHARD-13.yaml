id: SHARD-13
title: clients and nodes hash different bytes of a key
origin: external
source: "bootjp/elastickv a2022834 (#930)"
sharded: true
quick: true
oracles: [liveness]
edits:
  - package: kv/client/core
    func: Core.groupOf
    old: 'r.partitionOf(key))'
    new: 'r.partitionOf(append([]byte("/"), key...)))'
