id: RACE-02
title: concurrent calls of Lock with one lease add two places to the queue
origin: own
source: "package kv/service, PLAIN-4"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/service
    func: Execution.join
    old: 'claim := core.Item{Kind: core.PutIfAbsent,'
    new: 'claim := core.Item{Kind: core.Put,'
