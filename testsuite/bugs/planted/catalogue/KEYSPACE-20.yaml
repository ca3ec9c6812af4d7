id: KEYSPACE-20
title: a stream that waits for its hub is not woken to report progress
origin: own
source: "package kv/etcd/stream, STREAM-4"
oracles: [keyspaces/watch/asleep]
quick: true
edits:
  - package: kv/etcd/stream
    func: Hub.Add
    old: 's.wake()'
    new: ''
