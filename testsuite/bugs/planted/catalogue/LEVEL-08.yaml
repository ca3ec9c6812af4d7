id: LEVEL-08
title: a follower that missed an upgrade answers a stale read with a permanent error
origin: own
source: "package node, NODE-17"
oracles: [rules]
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.rejectLevel
    old: '!leader && q.mayHaveMissedUpgrade(need)'
    new: 'false'
