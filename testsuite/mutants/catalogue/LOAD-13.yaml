id: LOAD-13
title: a busy node executes each copy of a resent read
origin: own
source: "package node, NODE-37"
oracles: [liveness/load]
load: true
sharded: true
seeds: 160
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: Front.Request
    old: 'req.Resent &&'
    new: 'false &&'
