# A key that was attached late has a whole TTL in its partition. It is still visible after GetLease
# has said that the lease is gone.
id: STORE-07
title: the end of a lease is reported before its other parts have ended
origin: own
source: no system in particular
testbed: in-process
oracles: [leases]
plan: RESTORE-08
edits:
  - package: kv/service
    func: Execution.readLease
    old: 'err = x.ended(ctx, id)'
    new: 'err = errNoLease'
