id: WATCH-03
title: the position in a watch response is one entry ahead of its changes
origin: external
source: "etcd#15220: progress ran ahead of events"
oracles: [watch, liveness]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: liveWatches.notify
    old: 'if !w.deliver(l.next - 1) {'
    new: 'if !w.deliver(l.next) {'
