id: RESIZE-07
title: a delayed request undoes a later change of the number of replicas
origin: own
source: "package placement, PLACE-15"
oracles: [placement/late-request]
sharded: true
edits:
  - package: kv/placement
    func: Driver.SetReplicas
    old: 'c.Seen != 0 && c.Seen < d.replicas.since'
    new: 'false'
