id: READ-11
title: the old state is removed before the snapshot takes its place
origin: external
source: "RedisLabs/redisraft#18, #30"
quick: true
oracles: [rules/state-behind-log, rules/state-goes-back]
specification:
  class: outside
  reason: The specification has neither compaction nor the durability of the state machine.
edits:
  - package: kv/machine
    func: Machine.swapImages
    old: 'b := m.engine.NewBatch()'
    new: |
      clearing := m.engine.NewBatch()
      clearing.DeleteRange(m.store.keys.bounds())
      if err := m.engine.Apply(clearing); err != nil {
      	return err
      }
      if err := m.engine.Flush(); err != nil {
      	return err
      }
      b := m.engine.NewBatch()
