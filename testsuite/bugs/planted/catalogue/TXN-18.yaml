id: TXN-18
title: a condition is checked against a value that a committed transaction is about to replace
origin: own
source: "package machine: locks come before conditions"
sharded: true
oracles: [serializability]
specification:
  class: covered
  rule: Prepare/keys-not-write-locked
edits:
  - package: kv/machine
    func: keyLocks.blocks
    old: 'l.written && op.Kind.UsesKey() || l.readers > 0 && op.Kind.Writes() {'
    new: 'op.Kind.Writes() && (l.written || l.readers > 0) {'
