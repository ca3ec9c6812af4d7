id: KEYSPACE-29
title: a follower answers a query of a keyspace without a read index
origin: own
source: "package kv/node, NODE-40"
oracles: [read-index, keyspaces]
specification:
  class: covered
  rule: ServeRead/has-read-index
edits:
  - package: kv/node/front
    func: followerReads.start
    old: 'r.req.Stale'
    new: 'r.req.Stale || r.req.Follower'
