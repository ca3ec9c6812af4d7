id: SLOW-04
title: a transfer gets one election timeout, however slow the machines are
origin: own
source: "package raft, RAFT-11"
oracles: [liveness/load]
plan: SLOW-02
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.Transfer
    old: 'r.ResponseTimeout()'
    new: 'r.cfg.ElectionTimeout'
