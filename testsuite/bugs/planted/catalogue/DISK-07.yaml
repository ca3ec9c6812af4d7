id: DISK-07
title: segments are deleted before the record that makes them obsolete is durable
origin: external
source: "baidu/braft PR#119, 10cd9e3"
quick: true
oracles: [rules/segment-deletion]
specification:
  class: outside
  reason: The log cannot be opened after a crash, and a replica that does not start takes no step.
edits:
  - package: kv/wal
    func: Log.Prune
    old: |
      if err := l.raiseFloor(floor); err != nil {
      	return l.fail(err)
      }
      l.mu.Lock()
      l.oldest = floor // readers that find a segment gone look again (ReadEntries)
      l.mu.Unlock()
      var gone []uint64
      for n := oldest; n < floor; n++ {
      	gone = append(gone, n)
      }
      if err := unlink(&l.options, gone); err != nil {
      	return l.fail(err)
      }
    new: |
      l.mu.Lock()
      l.oldest = floor // readers that find a segment gone look again (ReadEntries)
      l.mu.Unlock()
      var gone []uint64
      for n := oldest; n < floor; n++ {
      	gone = append(gone, n)
      }
      if err := unlink(&l.options, gone); err != nil {
      	return l.fail(err)
      }
      if err := l.raiseFloor(floor); err != nil {
      	return l.fail(err)
      }
