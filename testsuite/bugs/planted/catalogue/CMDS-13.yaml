# INCR in a script, or in a transaction with WATCH, removes the TTL of the key, so the counter of a rate limiter never expires.
id: CMDS-13
title: an increment in a script or an optimistic transaction clears the TTL
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: step
    old: 'tx.PutKeepTTL(it.Key, sum)'
    new: 'tx.Put(it.Key, sum)'
