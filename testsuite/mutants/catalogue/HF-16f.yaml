id: HF-16f
title: the messages of a removed node are accepted
source: Holdfast, found by review
directed:
  package: ./kv/node
  run: TestMessagesOfRemovedNodesAreDropped
edits:
  - file: kv/node/removed.go
    old: "return isA(payload, kindReport) || isA(payload, kindLevelReady)"
    new: "return true"
