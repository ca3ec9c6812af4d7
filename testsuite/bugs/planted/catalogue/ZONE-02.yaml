id: ZONE-02
title: the driver keeps its cached goal when the weight of a node changes
origin: own
source: "package hashing, RING-4"
sharded: true
oracles: [liveness]
edits:
  - package: kv/placement
    func: Driver.updateGoal
    old: 'slices.Equal(ring, d.goal.ring)'
    new: 'slices.EqualFunc(ring, d.goal.ring, func(a, b hashing.Node) bool { return a.ID == b.ID && a.Zone == b.Zone })'
