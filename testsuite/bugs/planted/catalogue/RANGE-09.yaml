id: RANGE-09
title: a list shows a key that its own transaction has deleted
origin: own
source: "package kv/client/core, CORE-30"
oracles: [lists, model]
edits:
  - package: kv/client/core
    func: Tx.withOwnWrites
    old: 'return k != nil && len(k.writes) > 0'
    new: 'return k != nil && len(k.writes) > 0 && !k.deleted()'
