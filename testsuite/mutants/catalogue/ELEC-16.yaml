id: ELEC-16
title: a learner campaigns
source: "tikv/raft-rs 2d89626 ; hashicorp/raft 656e6c0 (#483)"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/membership.go
    old: |2-
      !r.removed && r.mayLead()
    new: |2-
      !r.removed
