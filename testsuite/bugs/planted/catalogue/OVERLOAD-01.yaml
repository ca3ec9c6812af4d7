id: OVERLOAD-01
title: a leader appends every copy of a retried write
origin: own
source: "package node, NODE-37"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: retries.join
    old: 'first.replica != q.replica ||'
    new: 'true ||'
