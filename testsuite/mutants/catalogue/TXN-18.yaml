id: TXN-18
title: a condition is judged by a value that a committed transaction is about to replace
origin: own
source: "package machine: locks come before conditions"
sharded: true
quick: true
oracles: [serializability]
specification:
  class: covered
  rule: Prepare/keys-not-write-locked
edits:
  - package: kv/machine
    func: txns.blocks
    old: 'if l := t.locks[string(op.Key)]; l.written && op.Kind < kvop.GrantLease || l.read > 0 && changesKey(op) {'
    new: 'if l := t.locks[string(op.Key)]; changesKey(op) && (l.written || l.read > 0) {'
