id: ZONE-01
title: placement ignores zones
origin: own
source: "package hashing, RING-3"
sharded: true
quick: true
oracles: [liveness]
edits:
  - package: kv/placement
    func: Driver.updateGoal
    old: ', Zone: n.Zone'
    new: ''
