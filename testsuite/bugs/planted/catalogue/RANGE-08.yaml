id: RANGE-08
title: a limited list in a transaction protects the wrong end of its range
origin: own
source: "package kv/client/core, CORE-30"
oracles: [serializability, model]
edits:
  - package: kv/client/core
    func: Tx.listFrom
    old: 'keys.Through(pairs[r.Count].Key, spec.Reverse)'
    new: 'keys.Intersect(f.keys).Through(pairs[r.Count].Key, !spec.Reverse)'
