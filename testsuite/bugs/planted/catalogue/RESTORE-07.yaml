# With other partitions, the key of the former holder is not where waiters look. A new holder gets
# the lock, and both guards hold.
id: RESTORE-07
title: a restore brings the keys of locks back
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/client/core
    func: Restorer.Put
    old: 'kvop.IsReserved(p.Key)'
    new: 'kvop.IsLeaseRecord(p.Key)'
