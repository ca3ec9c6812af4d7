id: OVERLOAD-26
title: a window aims at a latency beyond the timeouts of its requests
origin: own
source: "package flow, FLOW-3"
oracles: [liveness/load]
load: true
seeds: 600
edits:
  - package: kv/flow
    func: Window.Observe
    old: 'max(inTime, lowest)'
    new: 'max(inTime, lowest, highest)'
