id: SLOW-10
title: a leader steps down after two slow writes in a row
origin: own
source: "package raft, RAFT-22"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.persistTimeout
    old: 'max(limit, 2*r.slowestWrite)'
    new: 'limit'
