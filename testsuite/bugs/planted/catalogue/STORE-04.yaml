# The keys and locks of a lease in other partitions expire although every renewal has succeeded.
id: STORE-04
title: KeepAlive renews only the partition of the lease's record
origin: own
source: no system in particular
testbed: in-process
oracles: [leases, locks]
plan: STORE-03
edits:
  - package: kv/service
    func: Service.KeepAlive
    old: 'append(l.Keys, l.key())'
    new: '[][]byte{l.key()}'
