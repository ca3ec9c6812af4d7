id: RANGE-07
title: a transaction does not protect a range that was empty
origin: own
source: "package kv/client/core, CORE-30"
oracles: [serializability, model]
edits:
  - package: kv/client/core
    func: txLists.conditions
    old: 'for _, s := range l.seen.All() {'
    new: |
      for _, s := range l.seen.All() {
        if len(s.source.within(s.keys)) == 0 {
          continue
        }
