id: SLOW-15
title: a client takes the latency of slow disks for a full connection
origin: own
source: "package core, CORE-43"
oracles: [liveness/load]
load: true
seeds: 900
edits:
  - package: kv/client/core
    func: linkWindow.measure
    old: '-held'
    new: '-0*held'
