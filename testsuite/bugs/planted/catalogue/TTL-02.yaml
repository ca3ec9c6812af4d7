id: TTL-02
title: key leases never expire after an election
origin: external
source: "etcd-io/etcd#9888"
quick: true
oracles: [liveness, rules]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: leaseClock.propose
    old: 'c.measured = measured{term: term}'
    new: 'c.measured = measured{term: term, sweeping: c.term != 0}'
