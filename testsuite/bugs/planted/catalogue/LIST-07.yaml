id: LIST-07
title: the validation of a list does not wait for prepared writes
origin: own
source: "package kv/client/core, CORE-28"
sharded: true
oracles: [serializability, model]
specification:
  class: covered
  rule: ReadKey/not-write-locked
edits:
  - package: kv/node/front
    func: partitionCheck.Read
    old: '!p.changed && m.RangeBlocked(p.check.keys)'
    new: 'false'
