id: OVERLOAD-03
title: a node starts all reads at once, however slowly they complete
origin: own
source: "package node, NODE-35"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: backlog.admitRead
    old: 'q.cost = requestCost + readKeyCost*len(q.req.Ops)'
    new: 'q.cost = 0'
