id: DELETE-02
title: a range delete ignores the key locks in its range
origin: own
source: "package kv/machine, MACH-23"
sharded: true
oracles: [serializability, model]
edits:
  - package: kv/machine
    func: keyLocks.blocksDelete
    old: 'return used ||'
    new: 'return used && false ||'
