# After a Lease.Put with an unknown outcome in a partition that the lease has not used yet, Lease.Close succeeds but the key still exists.
id: TTL-14
title: a lease forgets a write whose outcome is unknown
origin: own
source: no system in particular
testbed: in-process
oracles: [leases/outlived]
edits:
  - package: kv/client
    func: Lease.Store
    old: 'if !ended && !errors.Is(err, ErrOutcomeUnknown) {'
    new: 'if !ended {'
