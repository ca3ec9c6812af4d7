id: DISK-02
title: an error of fsync is ignored
source: fsyncgate; tikv/raft-engine 2e465e7
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
edits:
  - file: kv/wal/log.go
    old: |2
      	if err := s.file.SyncData(); err != nil {
      		return 0, failed("sync", s.path, offset, err)
      	}
    new: |2
      	_ = s.file.SyncData()
