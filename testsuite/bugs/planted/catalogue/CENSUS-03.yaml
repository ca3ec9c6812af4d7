id: CENSUS-03
title: the creations of a transaction that has failed stay in the churn
origin: own
source: "package kv/keyspace, ETCD-12"
oracles: [keyspaces/range]
edits:
  - package: kv/keyspace
    func: Set.atomically
    old: 'k.churn = churnBefore'
    new: '_ = churnBefore'
