id: QUOTA-03
title: an idle keyspace keeps its history beyond the retention time
origin: own
source: "package kv/keyspace, ETCD-10"
oracles: [keyspaces/summary, keyspaces/idle]
edits:
  - package: kv/keyspace
    func: space.due
    old: ', k.retainedUntil()'
    new: ''
