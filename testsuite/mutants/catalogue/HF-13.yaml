id: HF-13
title: a node serves clients that began with another cluster, whose sessions and partitions mean something else
origin: own
source: Holdfast, a cluster that was wiped and founded again while a client lived on
oracles: [routing/stray-request]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node
    func: Node.Request
    old: 'n.ofAnotherCluster(q) || n.snapshots'
    new: 'n.snapshots'
