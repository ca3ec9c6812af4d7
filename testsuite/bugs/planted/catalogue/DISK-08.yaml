id: DISK-08
title: a new segment is used without fsync of its directory
origin: own
source: ALICE (OSDI'14) class
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Restart/keeps-entries
edits:
  - package: kv/wal
    func: createSegment
    old: |
      if err := o.syncDir(); err != nil {
      	return nil, closing(f, err)
      }
    new: ''
  - package: kv/wal
    func: Log.record
    old: 'return o.syncDir()'
    new: 'return nil'
