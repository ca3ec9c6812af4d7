id: RESIZE-04
title: a new driver uses its flag instead of the recorded number of replicas
origin: own
source: "package placement, PLACE-10"
oracles: [liveness]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Driver.writeNext
    old: 'txn := d.planner.Step(now, d.records)'
    new: 'records := *d.records; if d.firstTable != 0 { records.Cluster.Replicas = d.cfg.Sharding.Replicas }; txn := d.planner.Step(now, &records)'
