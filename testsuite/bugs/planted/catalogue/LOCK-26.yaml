id: LOCK-26
title: progress reports lengthen the time for which a waiter stays at a silent node
origin: own
source: "Holdfast 18c535b9"
directed: {package: ./kv/client/core, run: TestProgressDoesNotLengthenTheWaitOfALocksWatch}
edits:
  - package: kv/client/core
    func: lockWatch.update
    old: ' && !r.Watched.More'
    new: ''
