id: DISK-15c
title: the table records the nodes of the initial replicas, but not their stores
origin: external
source: "nats-io/nats-server#6888, #2792; cockroachdb/cockroach#756"
sharded: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, placement, crash]
edits:
  - package: kv/placement
    func: AppendTable
    old: |
      if n := s.Node(r.Node); n.Store == r.Store {
      	r.Store = 0
      }
      dst = binary.AppendUvarint(dst, r.Store)
    new: 'dst = binary.AppendUvarint(dst, 0)'
