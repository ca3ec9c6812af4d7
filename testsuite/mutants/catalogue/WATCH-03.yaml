id: WATCH-03
title: the position of an answer is one ahead of its changes
origin: external
source: "etcd#15220: progress ran ahead of events"
quick: true
oracles: [watch, liveness]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: liveWatches.hand
    old: 'if !w.deliver(l.next - 1) {'
    new: 'if !w.deliver(l.next) {'
