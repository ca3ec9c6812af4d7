id: KEYSPACE-28
title: a later page of a range is accepted from a replica that is behind the first page
origin: own
source: "package kv/keyspace, ETCD-14"
oracles: [keyspaces/range]
edits:
  - package: kv/keyspace
    func: RangeRead.Add
    old: 'r.behind = index < r.index'
    new: ''
