id: WATCH-10
title: a watch gets every write of a batch that writes one key twice
source: Holdfast
oracles: [watch]
edits:
  - file: kv/machine/changes.go
    old: |2
      	if len(changes) < 2 {
    new: |2
      	if len(changes) >= 0 {
