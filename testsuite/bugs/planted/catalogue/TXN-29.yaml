# If a transaction's first operation on a key in a participant is a read or a condition and a later
# one writes it, readers see the old value after the commit was acknowledged.
id: TXN-29
title: a key that a transaction reads and then writes keeps a shared lock
origin: external
source: "facebook/rocksdb#2122"
sharded: true
oracles: [model]
specification:
  class: covered
  rule: State/locks
edits:
  - package: kv/machine
    func: keyLocks.update
    old: '!written[string(op.Key)]'
    new: '_, seen := written[string(op.Key)]; !seen'
