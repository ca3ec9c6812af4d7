id: DISK-07b
title: segments that remain after an interrupted deletion are replayed as the start of the log
origin: external
source: "baidu/braft PR#119, 10cd9e3"
quick: true
oracles: [rules/obsolete-segment]
specification:
  class: covered
  reason: It requires a crash while segments are being deleted, and no such run restarted a replica with less than its durable state.
edits:
  - package: kv/wal
    func: replay.findFloor
    old: 'return floor, nil'
    new: 'return numbers[0], nil'
