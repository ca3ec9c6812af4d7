id: OVERLOAD-20
title: windows that share a resource raise each other's targets
origin: own
source: "package flow, FLOW-3"
oracles: [liveness/load]
load: true
sharded: true
seeds: 600
edits:
  - package: kv/flow
    func: Window.Observe
    old: 'w.late = now < w.lateUntil'
    new: 'w.late = false'
