id: WATCH-08
title: a new leader that has applied less than its predecessor repeats changes to a watch
origin: own
source: "REP-19; a watch moves to a new leader with its position"
quick: true
oracles: [watch]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: keyIndex.matchList
    old: 'if c.Index <= w.After {'
    new: 'if c.Index <= 0 {'
