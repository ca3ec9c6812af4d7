# A list that names no revision fails whenever it is slower than the next compaction.
id: PORT-04
title: a range does not start again when a compaction overtakes its pages
origin: own
source: no system in particular
testbed: in-process
oracles: [etcd/range]
edits:
  - package: kv/keyspace
    func: RangeRead.mayRestart
    old: 'r.cursor.req.Revision <= 0'
    new: 'r.cursor.req.Revision < 0'
