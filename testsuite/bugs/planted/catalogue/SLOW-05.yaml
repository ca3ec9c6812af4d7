id: SLOW-05
title: the target of a transfer gives up before its votes can arrive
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
    func: Raft.onTimeoutNow
    old: 'transferGrace *'
    new: '0 *'
