id: OVERLOAD-04
title: a node starts requests whose callers have given up
origin: own
source: "package node, NODE-36"
oracles: [liveness/load]
load: true
quick: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: queueGuard.shed
    old: '!g.shedder.Sheds(now, q.arrived, q.deadline, latency)'
    new: 'true'
