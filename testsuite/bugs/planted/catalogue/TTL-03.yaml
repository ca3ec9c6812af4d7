id: TTL-03
title: a new leader adds the time of earlier leaderships to the lease time
origin: external
source: "etcd-io/etcd#15247"
oracles: [leases, locks]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: leaseClock.propose
    old: 'c.measured = measured{term: term}'
    new: 'c.measured = measured{term: term, running: true}'
