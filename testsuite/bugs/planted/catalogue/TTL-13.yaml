# The first advance then includes the idle time from before the write.
id: TTL-13
title: the lease time counts the time in which nothing was to expire
origin: own
source: "REP-20"
oracles: [leases, locks, model]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: leaseClock.propose
    old: 'if !c.running { c.until = now'
    new: 'if c.until == 0 { c.until = now'
