id: TTL-05
title: a write that should preserve the TTL of its key removes it
origin: own
source: "Holdfast: INCR of Redis clients"
oracles: [liveness]
edits:
  - package: kv/machine
    func: expiryTable.triggerAfter
    old: '!e.writes(i) || op.Expiry ||'
    new: '!e.writes(i) ||'
