id: LOCK-24
title: a canceled call of Lock keeps its watches for as long as it cannot delete its key
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestEtcdLockHoldsNoWatchesDuringItsCleanUp
edits:
  - package: kv/etcd
    func: waiter.contend
    old: 'return 0, w.unheld && err != w.errGone, streamError(ctx, err)'
    new: 'if w.unheld && err != w.errGone { w.cleanUp() }; return 0, false, streamError(ctx, err)'
