id: OVERLOAD-20
title: a window takes the duration of full batches for the delay of the machine
origin: own
source: "package flow, FLOW-3"
oracles: [liveness/load]
load: true
seeds: 600
edits:
  - package: kv/flow
    func: FixedDelay.Observe
    old: 'empty ||'
    new: 'empty || true ||'
