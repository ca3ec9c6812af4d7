id: QUOTA-04
title: a restarted replica forgets the quota
origin: own
source: "package kv/keyspace, ETCD-9"
oracles: [keyspaces/audit]
edits:
  - package: kv/keyspace
    func: space.readState
    old: 'k.state, err = decodeState(value)'
    new: 'k.state, err = decodeState(value); k.quota = 0'
