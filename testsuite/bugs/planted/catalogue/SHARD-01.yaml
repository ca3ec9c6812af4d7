id: SHARD-01
title: a node serves a request in the partition that it names, without checking its keys
origin: external
source: "tikv/tikv#14699; dgraph-io/dgraph PR#4496"
oracles: [routing/stray-request]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.route
    old: 'err = checkKeys(&t.Cluster, partition, q.req)'
    new: ''
