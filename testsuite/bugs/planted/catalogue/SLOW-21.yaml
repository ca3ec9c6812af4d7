id: SLOW-21
title: a leadership returns to a node that is still replaying its log
origin: own
source: "Holdfast c365d486; HEALTH-4"
oracles: [liveness/load/recovery/return]
load: true
sharded: true
edits:
  - package: kv/health
    func: Monitor.announced
    old: 'm.replaying ||'
    new: ''
