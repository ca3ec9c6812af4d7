id: TXN-25
title: the condition of an operation on a lease is checked against a value that a committed transaction replaces
origin: own
source: "package machine, MACH-17; a bug of Holdfast, which only clients of the gRPC API could meet"
sharded: true
oracles: [model/executed/locked]
specification:
  class: covered
  rule: ReadKey/not-write-locked
edits:
  - package: kv/machine
    func: keyLocks.blocksConditions
    old: 'len(locks.byKey)+len(locks.ranges) > 0'
    new: 'false'
