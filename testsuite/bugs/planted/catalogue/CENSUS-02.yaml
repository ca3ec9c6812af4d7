id: CENSUS-02
title: a drop keeps the counts of the deleted keys
origin: own
source: "package kv/keyspace, ETCD-12"
oracles: [keyspaces/range]
edits:
  - package: kv/keyspace
    func: space.reset
    old: 'k.forgetCounts()'
    new: ''
