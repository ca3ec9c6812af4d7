id: WATCH-11
title: a watch gets the deletion of a key that only existed inside a batch
origin: own
source: Holdfast
directed:
  package: ./kv/machine
  run: TestChangesAreTheNetEffectOfAnEntry
edits:
  - package: kv/machine
    func: transientKeys
    old: 'transient[string(key)] = true'
    new: ''
