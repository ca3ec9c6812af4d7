id: DELETE-03
title: a prepared range delete takes only a shared lock
origin: own
source: "package kv/machine, MACH-23"
sharded: true
oracles: [serializability, model]
edits:
  - package: kv/machine
    func: keyLocks.update
    old: 'e.effect(i) == deletesRange'
    new: 'false'
