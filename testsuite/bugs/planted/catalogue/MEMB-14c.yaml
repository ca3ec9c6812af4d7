id: MEMB-14c
title: a node forgets, until it restarts, that it had a replica which it destroyed
origin: external
source: "cockroachdb/cockroach#40470, #21146; tikv/tikv#15439"
sharded: true
quick: true
oracles: [crash/wal, placement/zombie]
specification:
  class: covered
  reason: The log panics on the first record of the second replica with that ID, before the replica starts.
edits:
  - package: kv/node
    func: lifecycle.continueDestroy
    old: 'g.replica, g.pendingDestroy = nil, 0'
    new: 'g.replica, g.pendingDestroy, g.newest = nil, 0, 0'
