id: SHARD-10c
title: a node accepts any table, even an older one
origin: external
source: "scylladb/scylladb PR#29446"
sharded: true
quick: true
oracles: [placement/table-goes-back]
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.adopt
    old: 't.Version <= a.dir.table.Version {'
    new: 't.Version == a.dir.table.Version {'
