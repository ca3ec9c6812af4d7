id: RESIZE-03
title: surplus replicas stay after the number is lowered
origin: own
source: "package placement, PLACE-10"
oracles: [liveness]
sharded: true
edits:
  - package: kv/placement
    func: observation.classify
    old: 'case !sameSet(goal, p.Replicas):'
    new: 'case len(goal) < len(p.Replicas): return idle; case !sameSet(goal, p.Replicas):'
