id: SHARD-13b
title: a new version maps keys to other partitions
origin: external
source: "bootjp/elastickv a2022834 (#930)"
directed:
  package: ./hashing
  run: TestKeysStayInTheirPartitionsForEver
edits:
  - package: hashing
    func: partitionOf
    old: 'return int(i) + 1'
    new: 'return partitions - int(i)'
