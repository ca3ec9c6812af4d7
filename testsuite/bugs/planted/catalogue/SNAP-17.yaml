id: SNAP-17
title: the log moves to the snapshot although installing it failed
origin: external
source: "NodeDB-Lab/nodedb#162 (in epic #165)"
oracles: [rules/snapshot-not-durable]
specification:
  class: outside
  reason: The specification has neither compaction nor the durability of the state machine.
edits:
  - package: kv/machine
    func: Machine.Install
    old: |
      if err := m.swapImages(s, &mark); err != nil {
      	return m.fail(fmt.Errorf("install the snapshot at entry %d: %w", mark.Index, err))
      }
    new: '_ = m.swapImages(s, &mark)'
