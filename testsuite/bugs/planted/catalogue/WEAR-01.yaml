id: WEAR-01
title: deleted keys count against the limit of a transaction
origin: own
source: "package kv/keyspace, ETCD-8"
directed:
  package: ./kv/keyspace
  run: TestDeletedKeysDoNotWearOutARange
edits:
  - package: kv/keyspace
    func: txn.finish
    old: 't.bury(h)'
    new: 't.set(headKey(h.key), h.encode())'
