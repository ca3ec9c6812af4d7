id: OVERLOAD-23
title: each renewal of an ended lease starts a cleanup of all partitions
origin: own
source: "Holdfast c365d486"
testbed: in-process
oracles: [liveness]
edits:
  - package: kv/service
    func: Execution.awaitCleanup
    old: 'c := entry.(*cleanup)'
    new: 'c, joined := &cleanup{done: make(chan struct{}), reported: make(chan struct{})}, entry == nil'
  - package: kv/service
    func: Service.runCleanup
    old: 's.detachedCleanups.TryAcquire()'
    new: 'false'
