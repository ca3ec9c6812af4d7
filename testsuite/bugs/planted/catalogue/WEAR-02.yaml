id: WEAR-02
title: a compaction keeps the values that its own revision has replaced
origin: own
source: "package kv/keyspace, ETCD-5"
oracles: [keyspaces/idle]
edits:
  - package: kv/keyspace
    func: state.releasing
    old: 's.horizon > 0'
    new: 'false'
