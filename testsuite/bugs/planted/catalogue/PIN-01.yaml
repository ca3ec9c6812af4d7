# The key is then attached to a lease that no longer exists, and never expires.
id: PIN-01
title: a lease is removed while a prepared transaction has a put for it
origin: own
source: "MACH-30"
oracles: [model]
sharded: true
edits:
  - package: kv/machine
    func: expiryTable.sweepLeases
    old: 'if t.leases.pinned[id] > 0 {'
    new: 'if t.leases.pinned[id] < 0 {'
