id: FAIR-01
title: a transaction that keeps conflicting never reserves its keys
origin: own
source: "package core, CORE-40"
oracles: [starvation]
edits:
  - package: kv/client/core
    func: txnTurn.wanted
    old: 't.conflicts >= reserveAfter'
    new: 'false'
