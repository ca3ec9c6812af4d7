id: HF-16f
title: the messages of a removed node are accepted
origin: own
source: Holdfast, found by review
directed:
  package: ./kv/node
  run: TestMessagesOfRemovedNodesAreDropped
specification:
  class: other-layer
edits:
  - package: kv/node
    func: agent.accepts
    old: 'return isA(payload, kindReport) || isA(payload, kindLevelReady)'
    new: 'return true'
