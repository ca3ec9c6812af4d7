id: SNAP-11
title: the log is compacted before the engine has flushed the applied entries
origin: external
source: "camunda/camunda#13093 (compaction vs snapshot reference order); ALICE class"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness]
specification:
  class: outside
  reason: The specification has neither compaction nor the durability of the state machine.
edits:
  - package: kv/replica
    func: flushJob.Run
    old: 'j.err = j.compactor.engine.Flush() }'
    new: 'j.err = nil }'
