id: KEYSPACE-25
title: the cache keeps the head of a deleted key
origin: own
source: "package kv/keyspace, ETCD-13"
oracles: [keyspaces, state-hash, node-failure]
edits:
  - package: kv/keyspace
    func: recordCache.set
    old: 'c.rows.Delete(record)'
    new: ''
