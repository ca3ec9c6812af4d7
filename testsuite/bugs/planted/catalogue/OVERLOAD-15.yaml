id: OVERLOAD-15
title: the requests of older clients wait without a bound
origin: own
source: "package node, NODE-36"
oracles: [liveness/load]
load: true
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: request.startTimeout
    old: 'timeout := defaultTimeout'
    new: 'timeout := time.Hour'
