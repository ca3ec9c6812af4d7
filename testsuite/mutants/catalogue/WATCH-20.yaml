id: WATCH-20
title: a new watch starts at the applied index of a new or deposed leader
origin: own
source: "NODE-22: the watch reported writes that had been acknowledged before it began"
oracles: [read-index]
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: Front.watch
    old: 'q.use().Read(unknownPosition{w})'
    new: 'if w.after == 0 { q.use().ReadStale(unknownPosition{w}) } else { q.use().Read(unknownPosition{w}) }'
