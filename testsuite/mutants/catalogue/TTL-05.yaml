id: TTL-05
title: a write that is to keep the time of its key removes it
origin: own
source: "Holdfast: INCR of Redis clients"
quick: true
oracles: [liveness]
edits:
  - package: kv/machine
    func: Machine.ownerAfter
    old: 'case !op.writes() || op.Expiry || !bytes.Equal(op.Key, key):'
    new: 'case !op.writes() || !bytes.Equal(op.Key, key):'
