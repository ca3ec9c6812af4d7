id: KEYSPACE-04
title: a watch that starts in the future gets older events
origin: external
source: "etcd-io/etcd#20221"
oracles: [keyspaces/watch/events]
quick: true
edits:
  - package: kv/etcd/stream
    func: Hub.activate
    old: 'w.next = &etcdpb.Position{Revision: max(w.next.Revision, from)}'
    new: |-
      if w.next.Revision == w.req.StartRevision {
        w.next = &etcdpb.Position{Revision: from}
      }
      w.next = &etcdpb.Position{Revision: max(w.next.Revision, from)}
