id: TTL-03
title: a new leader also counts the time in which another one led
origin: external
source: "etcd-io/etcd#15247"
oracles: [leases, locks]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Replica.proposeAdvance
    old: '*m = measured{term: term, until: now}'
    new: '*m = measured{term: term}'
