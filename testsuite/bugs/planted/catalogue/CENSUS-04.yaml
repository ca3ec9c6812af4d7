id: CENSUS-04
title: after a restart or a Raft snapshot, the empty churn claims to know all revisions
origin: own
source: "package kv/keyspace, ETCD-12"
oracles: [keyspaces/range]
edits:
  - package: kv/keyspace
    func: space.readState
    old: 'k.forgetCounts()'
    new: ''
