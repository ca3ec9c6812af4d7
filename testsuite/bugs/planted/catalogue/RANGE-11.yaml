id: RANGE-11
title: a read-only transaction validates a range in only one partition
origin: own
source: "package kv/client/core, CORE-30"
sharded: true
oracles: [serializability, model]
edits:
  - package: kv/client/core
    func: table.expandRanges
    old: 'partition <= t.partitions'
    new: 'partition <= 1'
