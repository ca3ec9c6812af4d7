id: KEYSPACE-18
title: a revision that takes several pages is split without fragments
origin: own
source: "package kv/etcd/stream, STREAM-2"
oracles: [keyspaces/watch]
quick: true
edits:
  - package: kv/etcd/stream
    func: watch.take
    old: 'if unfinished ||'
    new: 'if unfinished && w.req.Fragment ||'
