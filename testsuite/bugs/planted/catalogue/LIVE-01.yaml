id: LIVE-01
title: after a failed leadership transfer, proposals are rejected permanently
origin: external
source: "hashicorp/raft f2fdbd6 (#493, regression of 1.3.4), d68b78b (#487)"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
seeds: 10000
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.tickTransfer
    old: 't.to == 0 || r.now < t.until {'
    new: 't.to == 0 || r.now < Never {'
  - package: raft
    func: Raft.Deadline
    old: |
      if r.leading.transfer.to != 0 {
      	deadline = min(deadline, r.leading.transfer.until)
      }
    new: ''
