id: SLOW-15
title: a client takes the latency of slow disks for overload
origin: own
source: "package core, CORE-43"
oracles: [liveness/load]
load: true
seeds: 70
edits:
  - package: kv/client/core
    func: op.targetLatency
    old: 'timeout*3/4'
    new: '0'
