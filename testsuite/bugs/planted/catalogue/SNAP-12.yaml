id: SNAP-12
title: an installed snapshot is not flushed before the log moves to it
origin: own
source: ALICE (OSDI'14) class
seeds: 20000
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness]
specification:
  class: outside
  reason: The specification has neither compaction nor the durability of the state machine.
edits:
  - package: kv/machine
    func: Machine.swapImages
    old: |
      if err := m.engine.Apply(b); err != nil {
      	return err
      }
      return m.engine.Flush()
    new: 'return m.engine.Apply(b)'
  - package: kv/machine
    func: Machine.swapImages
    old: |
      if err := m.engine.Flush(); err != nil {
      	return err
      }
    new: ''
