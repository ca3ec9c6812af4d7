id: SLOW-18
title: the entries of busy groups are rewritten after each compaction, which stalls a slow disk
origin: own
source: "package wal, WAL-9"
oracles: [liveness/load]
load: true
sharded: true
seeds: 600
specification:
  class: not-safety
edits:
  - package: kv/wal
    func: Log.plan
    old: 'int64(next-floor)'
    new: 'int64(next-l.oldest)'
