id: KEYSPACE-05
title: a stream whose client does not read loses the events that leave the window
origin: external
source: "etcd-io/etcd#17529, xline-kv/Xline#677"
oracles: [keyspaces/watch, liveness]
quick: true
edits:
  - package: kv/etcd/stream
    func: Hub.eventsFor
    old: 'w.next.Revision < h.windowFrom ||'
    new: 'w.next.Revision < h.windowFrom && (w.req.StartRevision != 0 || h.cursor.Index > 0) ||'
