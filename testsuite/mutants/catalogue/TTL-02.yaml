id: TTL-02
title: key leases never expire after an election
origin: external
source: "etcd-io/etcd#9888"
quick: true
oracles: [liveness]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: leaseClock.propose
    old: 'c.measured = measured{term: term, until: now}'
    new: 'c.measured = measured{term: term, until: now, proposed: c.term != 0}'
