id: RANGE-03
title: a range check ignores the writes that are prepared in its range
origin: own
source: "package kv/machine, MACH-21"
sharded: true
oracles: [serializability, model]
edits:
  - package: kv/machine
    func: keyLocks.blocks
    old: 'op.Kind == kvop.CheckRange && locks.blocksRange(op.Range())'
    new: 'false'
