id: RANGE-04
title: a key expires in a range that a prepared transaction has checked
origin: own
source: "package kv/machine, MACH-21"
sharded: true
oracles: [model]
edits:
  - package: kv/machine
    func: keyLocks.isLocked
    old: '|| locks.inLockedRange(key)'
    new: ''
