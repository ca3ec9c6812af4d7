id: LIST-10
title: a list reuses the view of a partition that has changed since
origin: own
source: "package kv/node, NODE-26"
oracles: [serializability, model]
specification:
  class: covered
  rule: ServeRead/read-index-applied
edits:
  - package: kv/node/front
    func: cutter.take
    old: 'v.Index() == t.cut.indexes[i]'
    new: 'v.Index()+1 >= t.cut.indexes[i]'
