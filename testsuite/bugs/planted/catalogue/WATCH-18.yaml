id: WATCH-18
title: a restarted leader resets the watches whose changes are still in its log
origin: own
source: "HUB-6: the effects of entries were only kept in memory"
oracles: [rules/needless-reset]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: Hub.Add
    old: 'w.After+1 < h.log.FirstIndex()'
    new: 'w.After+1 < max(h.history.since, h.log.FirstIndex())'
