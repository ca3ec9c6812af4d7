# RevokeLease returns in the restored cluster, but the keys of the lease remain until their TTL has
# passed.
id: RESTORE-08
title: a restore detaches keys from their lease
origin: own
source: no system in particular
testbed: in-process
oracles: [leases]
edits:
  - package: kv/client/core
    func: RestoreOp
    old: 'op.RestoredLease = p.Lease'
    new: 'op.RestoredLease = 0'
