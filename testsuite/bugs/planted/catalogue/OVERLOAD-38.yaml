id: OVERLOAD-38
title: each sample sets the limit of a window, which then alternates between too small and too large
origin: own
source: "package flow, FLOW-1"
oracles: [liveness/load]
load: true
sharded: true
seeds: 3000
edits:
  - package: kv/flow
    func: Window.Observe
    old: 'limit + (estimate-limit)/3'
    new: 'estimate'
  - package: kv/flow
    func: Window.Observe
    old: '(limit + estimate) / 2'
    new: 'estimate'
