id: KEYSPACE-14
title: a renewed lease of a keyspace still expires at its old deadline
origin: own
source: "package kv/keyspace, ETCD-4"
oracles: [keyspaces]
quick: true
edits:
  - package: kv/keyspace
    func: space.renew
    old: 'k.startTTL(int64(id), &l, k.timeOfRenewal(now))'
    new: ''
