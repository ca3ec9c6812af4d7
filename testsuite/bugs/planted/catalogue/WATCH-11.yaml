id: WATCH-11
title: a watch gets the deletion of a key that only existed inside a batch
origin: own
source: Holdfast
oracles: [watch, model/watch]
edits:
  - package: kv/machine
    func: transientKeys
    old: 'transient[string(key)] = true'
    new: ''
