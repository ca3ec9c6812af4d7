id: COMM-07
title: a single-voter group acknowledges a write before it is durable
origin: external
source: "etcd-io/etcd#14370, etcd-io/raft 437bcb8"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Acknowledge/entries-durable
edits:
  - package: raft
    func: Raft.matchOf
    old: 'return r.log.durable'
    new: |
      if r.config.IsSole(id) {
      	return r.log.last
      }
      return r.log.durable
  - package: raft
    func: Raft.Applicable
    old: 'return max('
    new: |
      if r.config.IsSole(uint64(r.id)) {
      	return r.commit
      }
      return max(
