id: RANGE-02
title: a prepared range check does not block inserts
origin: own
source: "package kv/machine, MACH-21; phantoms (Eswaran et al., 1976)"
sharded: true
oracles: [serializability, model]
edits:
  - package: kv/machine
    func: keyLocks.blocks
    old: 'op.Kind.Writes() && locks.inLockedRange(op.Key)'
    new: 'op.Kind == kvop.Delete && locks.inLockedRange(op.Key)'
