id: OVERLOAD-11
title: lists are read after their callers have given up
origin: own
source: "package node, NODE-36"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: rangeLane.startJob
    old: 'l.shed(now, r.request, 0)'
    new: 'false'
