id: DISK-04
title: damage in the middle of the log is treated as a torn write, and the rest is dropped
origin: external
source: "CTRL / Protocol-Aware Recovery, FAST'18; nats-io/nats-server#7549"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Restart/keeps-term
edits:
  - package: kv/wal
    func: findLater
    old: 'if headerValid && last > from {'
    new: 'if headerValid && last > from && last < 0 {'
  - package: kv/wal
    func: findLater
    old: 'if later, ok := decodeFrameHeader(data[p:], at, p); ok {'
    new: 'if later, ok := decodeFrameHeader(data[p:], at, p); ok && p < 0 {'
