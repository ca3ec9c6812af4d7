id: SLOW-11
title: a window takes the latency of a slow disk for load
origin: own
source: "package flow, FLOW-3"
oracles: [liveness/load]
load: true
seeds: 300
specification:
  class: not-safety
edits:
  - package: kv/node
    func: groupCommit.start
    old: '!c.health.Sync.StartsEmptyJob(now)'
    new: 'true'
  - package: kv/node
    func: groupCommit.Done
    old: 'len(c.inFlight.records) == 0'
    new: 'false'
