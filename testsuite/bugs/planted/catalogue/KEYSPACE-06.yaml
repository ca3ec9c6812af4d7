id: KEYSPACE-06
title: a watch that is ahead of its hub moves back, and repeats events
origin: external
source: "etcd-io/etcd#15271"
oracles: [keyspaces/watch]
quick: true
edits:
  - package: kv/etcd/stream
    func: Stream.advance
    old: 'h.addIdle(w)'
    new: |-
      if w.req.StartRevision < h.cursor.Revision {
        w.next = &etcdpb.Position{Revision: h.cursor.Revision}
      }
      h.addIdle(w)
