id: SHARD-02
title: only writes are checked for the right partition
origin: external
source: "dgraph-io/dgraph PR#4496, #4540"
oracles: [routing/stray-request]
plan: SHARD-01
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.route
    old: 'if err == nil && !q.kind.spansPartitions {'
    new: 'if err == nil && q.req.Kind == kvpb.RequestKind_WRITE {'
