id: HF-13
title: a node serves clients of another cluster, whose sessions and partitions mean something else
origin: own
source: Holdfast, a cluster that was wiped and bootstrapped again while a client lived on
oracles: [routing/stray-request]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: Front.Request
    old: |
      if kind.scope != anyCluster && !q.checkCluster() {
      	return
      }
    new: ''
