id: LOCK-08
title: a client waits for a key that was deleted before its watch began
origin: own
source: "lost wake-ups: recipes that read, and then watch from now on"
seeds: 10000
oracles: [liveness]
edits:
  - package: kv/client/core
    func: lockWatch.op
    old: 'After: w.after,'
    new: 'After: w.after + 1,'
