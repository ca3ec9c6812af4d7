id: LEASE-05b
title: with read leases, voters grant votes although they hear from a leader
origin: external
source: "logcabin 4f74c25 (#56); vesoft-inc/nebula#5351"
oracles: [leadership, core-invariant, election-safety, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: outside
  rule: GrantLeaseRead/lease-valid
edits:
  - package: raft
    func: Raft.leaderActive
    old: 'return r.role == Leader || r.now-r.election.lastContact < r.cfg.ElectionTimeout'
    new: 'return r.role == Leader || (!r.cfg.LeaseReads && r.now-r.election.lastContact < r.cfg.ElectionTimeout)'
  - package: raft
    func: Raft.mayBackLease
    old: 'return r.cfg.LeaseReads && r.now-r.election.lastContact < r.cfg.ElectionTimeout'
    new: 'return false'
