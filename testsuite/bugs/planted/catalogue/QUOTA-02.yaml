id: QUOTA-02
title: the retention time counts from the first change of a mark, and not from its last
origin: own
source: "package kv/keyspace, ETCD-10"
oracles: [keyspaces/summary]
edits:
  - package: kv/keyspace
    func: state.retainedUntil
    old: '+ s.retention'
    new: '+ s.retention - s.retention/marksPerRetention'
