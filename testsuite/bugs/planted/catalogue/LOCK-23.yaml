id: LOCK-23
title: a call of etcd's Lock that is canceled in an outage blocks the lock
origin: own
source: Holdfast; a clean-up that makes one attempt
directed:
  package: ./kv/server
  run: TestEtcdLockOutlastsAnOutage
edits:
  - package: kv/etcd
    func: waiter.cleanUp
    old: 'err == nil && r.Failure'
    new: 'err != nil || r.Failure'
