id: LOCK-08
title: a client waits for a place that was given up before its watch began
source: "lost wake-ups: recipes that read, and then watch from now on"
oracles: [liveness]
edits:
  - file: kv/client/core/lockwatch.go
    old: "Keys: keys, State: true}"
    new: "Keys: keys}"
