id: TTL-02
title: after an election leases live forever
origin: external
source: "etcd-io/etcd#9888"
quick: true
oracles: [liveness]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Replica.proposeAdvance
    old: '*m = measured{term: term, until: now}'
    new: '*m = measured{term: term, until: now, proposed: m.term != 0}'
