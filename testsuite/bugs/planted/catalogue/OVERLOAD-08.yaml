id: OVERLOAD-08
title: a burst is shed although it fits its deadlines
origin: own
source: "package flow, FLOW-2"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: request.startTimeout
    old: 'q.req.TimeoutMs != 0'
    new: 'q.req.TimeoutMs != 0 && q.req.TimeoutMs < 1000'
