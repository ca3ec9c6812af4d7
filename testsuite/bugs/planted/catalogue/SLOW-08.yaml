id: SLOW-08
title: leaderships return to a node that is still slow
origin: own
source: "package health, HEALTH-3"
oracles: [liveness/load/majority]
load: true
sharded: true
seeds: 250
edits:
  - package: kv/health
    func: Monitor.MuchSlower
    old: 'p != nil &&'
    new: 'false &&'
