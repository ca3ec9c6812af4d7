id: DISK-01
title: log writes are acknowledged before fsync
origin: own
source: no system in particular
quick: true
oracles: [durability, recovery, leader-completeness]
specification:
  class: covered
  rule: Restart/keeps-term
edits:
  - package: kv/wal
    func: Log.write
    old: |
      if err := s.file.SyncData(); err != nil {
      	return 0, failed("sync", s.path, offset, err)
      }
    new: ''
