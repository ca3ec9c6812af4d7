id: TXN-08
title: follower reads ignore key locks
origin: external
source: "tikv#12109"
sharded: true
seeds: 10000
oracles: [serializability]
specification:
  class: covered
  rule: ReadKey/not-write-locked
edits:
  - package: kv/node/front
    func: request.Read
    old: 'if !q.req.Stale && q.blocked(m) {'
    new: 'if !q.req.Stale && !q.req.Follower && q.blocked(m) {'
