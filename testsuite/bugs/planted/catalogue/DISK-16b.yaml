id: DISK-16b
title: batches are written to a new segment before its existence is recorded
origin: own
source: Holdfast, found in real use
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, crash]
seeds: 10000
specification:
  class: covered
  rule: Restart/keeps-entries
edits:
  - package: kv/wal
    func: Log.rotate
    old: |
      if err := l.checkpoint(); err != nil {
      	return err
      }
      return l.record()
    new: 'return l.checkpoint()'
