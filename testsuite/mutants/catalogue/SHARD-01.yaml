id: SHARD-01
title: a node serves a request in the partition that it names, without checking its keys
origin: external
source: "tikv/tikv#14699; dgraph-io/dgraph PR#4496"
oracles: [routing/stray-request]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node
    func: Node.route
    old: |
      for _, op := range q.req.Ops {
      	if op == nil || q.req.Kind == kvpb.RequestKind_TXN {
      		continue // checkRequest says so; a transaction may have any keys
      	}
      	if message := misplaced(&t.Cluster, partition, op.Key); message != "" {
      		q.refuse(kvpb.Code_INVALID, message)
      		return false
      	}
      }
    new: ''
