id: QUOTA-01
title: a drop turns off the settings of a keyspace
origin: own
source: "package kv/keyspace, ETCD-9"
oracles: [keyspaces/summary]
edits:
  - package: kv/keyspace
    func: space.reset
    old: ', settings: k.settings'
    new: ''
