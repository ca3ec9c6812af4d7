id: REQUEST-04
title: a replica at level 8 applies a transaction that older releases reject
origin: own
source: "package kv/machine, MACH-13"
directed:
  package: ./kv/server
  run: TestRaisedEtcdLimitsNeedTheirFeatureLevel
edits:
  - package: kv/keyspace
    func: space.execute
    old: 'maxOps := DefaultTxnOps'
    new: 'maxOps := MaxTxnOps'
