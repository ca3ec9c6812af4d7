id: KEYSPACE-17
title: a deposed leader tells a hub that there are no changes
origin: own
source: "package kv/node/front"
oracles: [read-index]
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: keyspaceWaits.retry
    old: 'r.use().Read(r)'
    new: 'r.use().ReadStale(r)'
