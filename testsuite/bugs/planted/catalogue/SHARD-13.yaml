id: SHARD-13
title: clients and nodes hash different bytes of a key
origin: external
source: "bootjp/elastickv a2022834 (#930)"
sharded: true
quick: true
oracles: [liveness]
edits:
  - package: kv/client/core
    func: router.groupOf
    old: 'r.routes.partitionOf(key))'
    new: 'r.routes.partitionOf(append([]byte("/"), key...)))'
