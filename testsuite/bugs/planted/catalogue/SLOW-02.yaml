id: SLOW-02
title: elections and transfers do not allow for slow disks
origin: own
source: "package raft, RAFT-22"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.diskAllowance
    old: 'writesPerElection *'
    new: '0 *'
