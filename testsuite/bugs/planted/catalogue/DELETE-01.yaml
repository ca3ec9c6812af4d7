id: DELETE-01
title: a list shows the keys that a committed range delete has not yet deleted
origin: own
source: "package kv/machine, MACH-23"
directed:
  package: ./kv/machine
  run: TestAListSeesACommittedRangeDelete
edits:
  - package: kv/machine
    func: RangeView.each
    old: 'deleted.Deletes(key)'
    new: 'deleted.Empty()'
