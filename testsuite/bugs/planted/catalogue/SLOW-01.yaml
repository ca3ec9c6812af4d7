id: SLOW-01
title: elections never back off
origin: own
source: "package raft, RAFT-22"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.backOff
    old: 'maxBackoff'
    new: '0'
