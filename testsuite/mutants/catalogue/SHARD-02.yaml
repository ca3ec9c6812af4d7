id: SHARD-02
title: only writes are checked for the right partition
origin: external
source: "dgraph-io/dgraph PR#4496, #4540"
oracles: [routing/stray-request]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node
    func: Node.route
    old: |
      if op == nil || q.req.Kind == kvpb.RequestKind_TXN {
      	continue // checkRequest says so; a transaction may have any keys
    new: |
      if op == nil || q.req.Kind != kvpb.RequestKind_WRITE {
      	continue // checkRequest says so
