# After a few large requests, each keyspace is left with its reserved share.
id: SERVICE-01
title: memory that a keyspace has borrowed is never returned to the pool
origin: own
source: no system in particular
testbed: in-process
oracles: [leaks]
plan: PORT-03
edits:
  - package: kv/service
    func: Budget.add
    old: 'if b.pool != nil {'
    new: 'if b.pool != nil && bytes > 0 {'
