id: WATCH-08
title: a leader that has applied less than the one before repeats changes
source: "REP-19; a watch moves to a new leader with its position"
oracles: [watch]
edits:
  - file: kv/replica/watchindex.go
    old: |2
      		if c.Index <= w.After { // it has the change already
    new: |2
      		if c.Index <= 0 {
