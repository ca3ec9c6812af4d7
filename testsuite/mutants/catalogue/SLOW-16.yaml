id: SLOW-16
title: a window stays closed after the machines have become slow
origin: own
source: "package flow, FLOW-1"
oracles: [liveness/load]
load: true
seeds: 70
edits:
  - package: kv/flow
    func: Floor.Raise
    old: 'f.previous = max(f.previous, latency)'
    new: ''
