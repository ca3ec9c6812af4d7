id: WATCH-08
title: a leader that has applied less than the one before repeats changes
origin: own
source: "REP-19; a watch moves to a new leader with its position"
quick: true
oracles: [watch]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: watchIndex.note
    old: 'if c.Index <= w.After { // it has the change already'
    new: 'if c.Index <= 0 {'
