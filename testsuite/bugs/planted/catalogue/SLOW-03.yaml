id: SLOW-03
title: a new leader steps down before the first responses can arrive
origin: own
source: "package raft, RAFT-22"
oracles: [liveness/load]
plan: SLOW-01
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.awaitFirstResponses
    old: '+ r.networkAllowance()'
    new: ''
