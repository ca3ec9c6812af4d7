id: LEVEL-11
title: a node that is not a member answers a stale read with a permanent error about the feature level
origin: own
source: "package node, NODE-17"
directed:
  package: ./kv/server
  run: TestNodesOutOfServiceAskForNoUpgrade
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.mayHaveMissedUpgrade
    old: '!inService ||'
    new: '!inService && false ||'
