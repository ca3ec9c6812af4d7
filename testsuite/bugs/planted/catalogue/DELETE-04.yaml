id: DELETE-04
title: the limit of a range delete ignores the keys of the participants
origin: own
source: "package kv/machine, MACH-23"
sharded: true
oracles: [serializability, model]
specification:
  class: not-safety
edits:
  - package: kv/txn
    func: Txn.ownOps
    old: 'others[i].Count'
    new: '0*others[i].Count'
