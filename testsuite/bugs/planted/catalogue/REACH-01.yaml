id: REACH-01
title: a node that joins with a wrong address stays in the goal
origin: own
source: "package placement, PLACE-13"
oracles: [liveness]
sharded: true
edits:
  - package: kv/placement
    func: Driver.updateObstacles
    old: 'd.deaf(x)'
    new: 'false'
