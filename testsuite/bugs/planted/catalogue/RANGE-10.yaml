id: RANGE-10
title: a read-only transaction does not validate its lists
origin: own
source: "package kv/client/core, CORE-27"
oracles: [serializability, model]
edits:
  - package: kv/client/core
    func: Tx.Gets
    old: 'len(items)+t.lists.reads() < 2'
    new: 'len(items) < 2'
