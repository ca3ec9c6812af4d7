id: DISK-09
title: a hard state without new entries is not synced
origin: external
source: "etcd-io/raft 0675f3d, tikv/raft-rs 2f5d963 (#128), etcd-io/etcd#14143 (open hypothesis)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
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
    new: |
      if length > sectionHdrSize {
      	if err := s.file.SyncData(); err != nil {
      		return 0, failed("sync", s.path, offset, err)
      	}
      }
