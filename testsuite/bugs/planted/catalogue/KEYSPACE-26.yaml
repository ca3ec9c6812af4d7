id: KEYSPACE-26
title: a drop does not empty the cache
origin: own
source: "package kv/keyspace, ETCD-13"
oracles: [keyspaces, state-hash, node-failure]
edits:
  - package: kv/keyspace
    func: table.clear
    old: 't.cache.clear()'
    new: ''
