id: LEASE-03
title: the read lease is kept after a leadership transfer
origin: external
source: "tikv/tikv#1593, PR#1595; etcd-io/etcd#12704"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: outside
  rule: GrantLeaseRead/lease-valid
edits:
  - package: raft
    func: Raft.LeaseEnd
    old: 'r.role != Leader || r.leading.sentTimeoutNow {'
    new: 'r.role != Leader {'
