# A client that counts its responses waits forever, or takes one for another lease.
id: PORT-03
title: renewals of one lease that share a command get one response
origin: own
source: no system in particular
testbed: in-process
oracles: [etcd/renewals]
edits:
  - package: kv/etcd
    func: call.renew
    old: 'range ids'
    new: 'range slices.Compact(ids)'
    imports: [slices]
