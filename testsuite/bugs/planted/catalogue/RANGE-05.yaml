id: RANGE-05
title: a range check misses the writes of its own batch of entries
origin: own
source: "package kv/machine, MACH-8 and MACH-21"
oracles: [serializability, model, state-hash]
edits:
  - package: kv/machine
    func: store.eachKey
    old: 'pending := s.overlay.writtenIn(r)'
    new: 'pending := s.overlay.writtenIn(r)[:0]'
