id: WEAR-03
title: the upgrade discards old tombstones, so reads in the past lack their keys
origin: own
source: "package kv/keyspace, ETCD-3"
oracles: [keyspaces]
edits:
  - package: kv/keyspace
    func: space.buryOld
    old: 'k.bury(h)'
    new: 'k.set(headKey(h.key), nil)'
