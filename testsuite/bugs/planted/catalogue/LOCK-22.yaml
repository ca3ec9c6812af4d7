id: LOCK-22
title: an abandoned call of etcd's Lock deletes the key of its retry
origin: own
source: Holdfast; GATE-9
directed:
  package: ./kv/server
  run: TestEtcdLockSurvivesTheEndOfAnEarlierCall
edits:
  - package: kv/etcd
    func: waiter.cleanUp
    old: 'Target: etcdpb.Compare_MOD, ModRevision: w.written'
    new: 'Target: etcdpb.Compare_CREATE, CreateRevision: w.created'
