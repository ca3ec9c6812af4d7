id: WATCH-04
title: a restarted node claims to know what older entries changed
origin: own
source: "REP-19: what entries changed is only kept in memory"
oracles: [watch]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: history.restart
    old: 'history{since: index + 1}'
    new: 'history{}'
