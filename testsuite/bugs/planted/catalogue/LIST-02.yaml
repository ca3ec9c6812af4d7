id: LIST-02
title: a list takes the view of each partition whenever its leadership is confirmed
origin: own
source: "package kv/node, NODE-26"
sharded: true
seeds: 10000
oracles: [serializability, model]
specification:
  class: covered
  rule: State/cut
edits:
  - package: kv/node/front
    func: cutter.take
    old: 'c.Replicas.Use(r).PinnedReads().Read('
    new: 'c.LeaderRead(r,'
  - package: kv/node/front
    func: viewReader.ReadDone
    old: 't := r.taking'
    new: |
      t := r.taking
      t.cut.indexes[r.position] = index
