id: WATCH-20
title: a new watch starts at the applied index of a new or deposed leader
origin: own
source: "NODE-22: the watch reported writes that had been acknowledged before it began"
quick: true
oracles: [read-index]
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: Front.watch
    old: 'q.use().Read(&watchStart{watcher: w})'
    new: 'if q.replica.Raft().Role().String() == "leader" { q.use().ReadStale(&watchStart{watcher: w}) } else { q.use().Read(&watchStart{watcher: w}) }'
