id: LOCK-08
title: a client waits for a key that was deleted before its watch began
origin: own
source: "lost wake-ups: recipes that read, and then watch from now on"
quick: true
oracles: [locks/lost-wake-up, liveness]
edits:
  - package: kv/client/core
    func: lockWatch.op
    old: 'for _, other := range w.ahead {'
    new: 'if w.wait == lockFirstWait { op.After = 0 }; for _, other := range w.ahead {'
