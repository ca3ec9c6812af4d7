id: SLOW-11
title: a window takes the latency of a slow machine for load
origin: own
source: "package flow, FLOW-1"
oracles: [liveness/load]
load: true
sharded: true
seeds: 600
edits:
  - package: kv/flow
    func: Window.target
    old: 'w.base + min(minDelay+delayPerBase*w.base, maxDelay*time.Duration(max(w.Phases, 1)))'
    new: 'minDelay'
  - package: kv/flow
    func: Window.target
    old: '3*w.base'
    new: '0'
