id: RANGE-12
title: the first transaction that ends releases a range lock that another one shares
origin: own
source: "package kv/machine, MACH-21"
sharded: true
oracles: [serializability, model, state-hash]
edits:
  - package: kv/machine
    func: keyLocks.updateRange
    old: 'locks.ranges[l] > 1'
    new: 'false'
