id: DISK-07b
title: segments that remain after an interrupted deletion are replayed as the start of the log
origin: external
source: "baidu/braft PR#119, 10cd9e3"
directed:
  package: ./kv/wal
  run: TestSegmentsBelowTheFloorAreIgnoredAndDeleted
specification:
  class: covered
  reason: It needs a crash while segments are deleted; no run then restarted a replica with less than was durable.
edits:
  - package: kv/wal
    func: replay.findFloor
    old: 'return floor, nil'
    new: 'return numbers[0], nil'
