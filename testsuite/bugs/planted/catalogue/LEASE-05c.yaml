id: LEASE-05c
title: a restarted voter votes while the leader's read lease may still be valid
origin: external
source: "logcabin 4f74c25 (#56); vesoft-inc/nebula#5351"
seeds: 50000
oracles: [leadership, read-index, linearizability]
specification:
  class: outside
  rule: GrantLeaseRead/lease-valid
  test: {package: ./raft, run: TestRestartedVoterKeepsTheLease}
edits:
  - package: raft
    func: New
    old: 'r.election.lastContact = now'
    new: 'r.election.lastContact = now - cfg.ElectionTimeout'
