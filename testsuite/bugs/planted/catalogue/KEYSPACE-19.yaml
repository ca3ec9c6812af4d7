id: KEYSPACE-19
title: a watch that wants previous values reads a window that has none
origin: own
source: "package kv/etcd/stream, STREAM-1"
oracles: [keyspaces/watch/events]
edits:
  - package: kv/etcd/stream
    func: Hub.eventsFor
    old: '|| w.req.PrevKv && w.next.Revision < h.previousFrom'
    new: ''
