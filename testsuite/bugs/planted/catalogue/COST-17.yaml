id: COST-17
title: the index of a history serves the watches of another one
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/keyspace
  run: TestHistoryIndexChangesNoResult
edits:
  - package: kv/keyspace
    func: HistoryIndex.overlapping
    old: 'b.history == history'
    new: 'history != nil'
