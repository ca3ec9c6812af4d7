id: OVERLOAD-21
title: one cheap request opens the window for a whole burst
origin: own
source: "package flow, FLOW-1"
oracles: [liveness/load]
load: true
sharded: true
seeds: 1500
edits:
  - package: kv/flow
    func: Window.Observe
    old: 'maxGrowth*s.inFlight'
    new: 'maxWindow'
