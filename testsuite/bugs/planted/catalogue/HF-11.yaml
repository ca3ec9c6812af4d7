id: HF-11
title: the table is not synced, although it has new nodes
origin: own
source: Holdfast, seed 5421 with partitions
oracles: [rules/table-not-durable]
quick: true
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.adopt
    old: 'a.store.save(a.dir.encoded, mustFlush)'
    new: |
      _ = mustFlush
      a.store.save(a.dir.encoded, false)
