id: LEVEL-09
title: a read gets a permanent error while the feature level is proposed but not yet applied
origin: own
source: "package node, NODE-17"
oracles: [rules]
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.rejectLevel
    old: 'max(requested, q.Directory.Level())'
    new: 'max(0*requested, q.Directory.Level())'
