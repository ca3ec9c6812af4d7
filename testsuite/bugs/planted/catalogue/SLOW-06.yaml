id: SLOW-06
title: idle groups keep their leader on a node whose disk hangs
origin: own
source: "package node, NODE-38"
oracles: [liveness/load]
load: true
sharded: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Replica.Turn
    old: 'r.health.Stalled() ||'
    new: ''
