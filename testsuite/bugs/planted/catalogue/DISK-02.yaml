id: DISK-02
title: an fsync error is ignored
origin: external
source: fsyncgate; tikv/raft-engine 2e465e7
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
specification:
  class: covered
  rule: Restart/keeps-entries
edits:
  - package: kv/wal
    func: Log.write
    old: |
      if err := s.file.SyncData(); err != nil {
      	return 0, failed("sync", s.path, offset, err)
      }
    new: '_ = s.file.SyncData()'
