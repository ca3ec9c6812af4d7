id: RESIZE-08
title: a driver that was replaced confirms a request from its old records
origin: own
source: "package placement, PLACE-15"
oracles: [placement/late-request, liveness]
sharded: true
seeds: 6000
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Operator.changeRecords
    old: 'o.driver.stale = true'
    new: ''
