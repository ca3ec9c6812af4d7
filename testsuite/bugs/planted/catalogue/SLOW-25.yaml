id: SLOW-25
title: a window takes the latency of a slow engine for load
origin: own
source: "package node, FLOW-3"
oracles: [liveness/load]
load: true
seeds: 600
specification:
  class: not-safety
edits:
  - package: kv/node
    func: applyLanes.submit
    old: 'a.delay.StartsEmptyJob(now)'
    new: 'false'
