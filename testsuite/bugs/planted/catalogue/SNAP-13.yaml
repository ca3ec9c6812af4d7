id: SNAP-13
title: the first index after a compaction is only in memory
origin: external
source: "ROCm/spur#368 / PR#373; databendlabs/openraft cc8af8cd"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: outside
  reason: The log cannot be opened after a crash, and a replica that does not start takes no step.
edits:
  - package: kv/wal
    func: Log.raiseFloor
    old: |
      if _, err := l.write(l.buf, frameFloor); err != nil {
      	return err
      }
    new: ''
