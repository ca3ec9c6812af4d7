id: KEYSPACE-15
title: the leases of keyspaces do not keep the lease time running
origin: own
source: "package kv/keyspace, ETCD-4"
oracles: [liveness]
edits:
  - package: kv/machine
    func: keyspaceTable.any
    old: 't.Due() != math.MaxInt64'
    new: 't.Due() != math.MaxInt64 && t.overdue()'
