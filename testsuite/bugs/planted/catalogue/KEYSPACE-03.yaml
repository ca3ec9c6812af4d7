id: KEYSPACE-03
title: a watch that starts in the future gets progress notifications
origin: external
source: "etcd-io/etcd#20221"
oracles: [keyspaces/watch/progress]
quick: true
edits:
  - package: kv/etcd/stream
    func: Hub.covers
    old: 'w.next.Revision <= h.cursor.Revision && w.req.StartRevision <= h.revision()'
    new: '(w.next.Revision <= h.cursor.Revision || w.req.StartRevision > h.revision())'
