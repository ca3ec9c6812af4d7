id: WATCH-11
title: a watch gets the deletion of a key that only existed inside a batch
source: Holdfast
directed:
  package: ./kv/machine
  run: TestChangesAreTheNetEffectOfAnEntry
edits:
  - file: kv/machine/changes.go
    old: |2
      			m.transient[string(op.Key)] = true
    new: ""
