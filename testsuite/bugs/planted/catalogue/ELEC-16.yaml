id: ELEC-16
title: a learner campaigns
origin: external
source: "tikv/raft-rs 2d89626; hashicorp/raft 656e6c0 (#483)"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: not-safety
  reason: The candidate still needs the votes of a quorum of voters, which makes any replica a safe leader.
edits:
  - package: raft
    func: Raft.promotable
    old: '!r.removed && r.mayLead()'
    new: '!r.removed'
