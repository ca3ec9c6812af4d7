id: WATCH-06
title: the changes that use up the credit of a watch are lost
origin: own
source: "REP-19; a request gets several responses, up to its credit"
quick: true
oracles: [watch, liveness]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: Watch.deliver
    old: 'w.Watcher.Changed(index, found, w.Credit > 0)'
    new: |
      if w.Credit <= 0 {
      	found = nil
      }
      w.Watcher.Changed(index, found, w.Credit > 0)
