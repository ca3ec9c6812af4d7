id: SHARD-17
title: moving a partition without a leader never ends
origin: external
source: "dgraph-io/dgraph#2397; tikv/tikv#17602, #12410"
oracles: [rules/move-postponed]
sharded: true
edits:
  - package: kv/placement
    func: observation.takesSlot
    old: 'return !b.leaderless(p.Group)'
    new: 'return true'
