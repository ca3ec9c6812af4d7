id: WATCH-01
title: a watch that is behind goes on with the newest changes
origin: external
source: "etcd#18089: events around a compaction were lost"
quick: true
oracles: [watch, liveness]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: watches.place
    old: 'if l := &ws.live; w.After+1 >= l.next {'
    new: 'if l := &ws.live; l.next > 0 {'
