id: LOCK-11
title: a waiter takes the lock when the previous client is gone, although it knows of others ahead
origin: own
source: "CORE-24: the middle of a queue gives up first"
oracles: [locks/out-of-turn, locks/two-holders]
edits:
  - package: kv/client/core
    func: lockWatch.update
    old: 'slices.Delete(w.ahead, i, i+1)'
    new: 'w.ahead[:i]'
