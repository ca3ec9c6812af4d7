id: RESIZE-01
title: the goal ignores a new number of replicas
origin: own
source: "package placement, PLACE-10"
oracles: [liveness]
sharded: true
edits:
  - package: kv/placement
    func: Driver.updateGoal
    old: 'd.goal.replicas == b.s.Cluster.Replicas'
    new: 'true'
