id: LOCK-21
title: a call of etcd's Lock succeeds although a restore has removed its key
origin: own
source: Holdfast; GATE-8
directed:
  package: ./kv/server
  run: TestEtcdLockNoticesARestoreAndADrop
edits:
  - package: kv/etcd
    func: waiter.await
    old: 'if !place.Succeeded { return 0, w.errGone }'
    new: 'if !place.Succeeded { return r.Revision, nil }'
