id: KEYSPACE-02
title: a requested progress notification overtakes events
origin: external
source: "etcd-io/etcd#15220"
oracles: [keyspaces/watch/progress]
quick: true
edits:
  - package: kv/etcd/stream
    func: Stream.Next
    old: 'for len(s.out) == 0 && len(s.active) > 0 {'
    new: |-
      if len(s.out) == 0 && s.progress != 0 && s.progress <= s.hub.revision() && len(s.active) > 0 {
        s.stopWaiting()
        return response(NoWatch, s.hub.revision()), nil
      }
      for len(s.out) == 0 && len(s.active) > 0 {
