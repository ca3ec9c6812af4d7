id: RACE-04
title: a call of etcd's Lock that takes its key back from another call does not check that it still exists
origin: own
source: "package kv/etcd, GATE-9"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/etcd
    func: waiter.takeOver
    old: 'ifCreatedAt(w.key, w.created, w.touch())'
    new: '&etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{w.touch()}}'
