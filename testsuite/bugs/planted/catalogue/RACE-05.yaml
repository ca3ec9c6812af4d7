id: RACE-05
title: a Redis command that arrives during the transaction of another one on its key is answered without being executed
origin: own
source: "package kv/redis, REDIS-11"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: combiner.conclude
    old: 'return slices.Contains(ran, j)'
    new: 'return err == nil || slices.Contains(ran, j)'
