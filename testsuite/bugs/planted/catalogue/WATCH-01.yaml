id: WATCH-01
title: a lagging watch skips to the newest changes
origin: external
source: "etcd#18089: events around a compaction were lost"
oracles: [watch, liveness]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: Hub.place
    old: 'if l := &h.live; w.After+1 >= l.next {'
    new: 'if l := &h.live; l.next > 0 {'
