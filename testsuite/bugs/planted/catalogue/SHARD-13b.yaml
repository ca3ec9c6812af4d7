id: SHARD-13b
title: a new version maps keys to other partitions
origin: external
source: "bootjp/elastickv a2022834 (#930)"
oracles: [rules/key-in-wrong-partition]
quick: true
sharded: true
edits:
  - package: hashing
    func: partitionOf
    old: 'return int(i) + 1'
    new: 'return partitions - int(i)'
