id: TTL-05
title: a write that is to keep the time of its key removes it
origin: own
source: "Holdfast: INCR of Redis clients"
quick: true
oracles: [liveness]
edits:
  - package: kv/machine
    func: Machine.ownerAfter
    old: 'case !changesKey(op) || op.Expiry || !bytes.Equal(op.Key, key):'
    new: 'case !changesKey(op) || !bytes.Equal(op.Key, key):'
