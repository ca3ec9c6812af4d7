id: TXN-11
title: a partition that has held a promise for long takes the silence of the home for an abort
origin: external
source: "yugabyte-db#30555"
sharded: true
oracles: [serializability]
specification:
  class: covered
  rule: SendAbortPart/query-rejected
edits:
  - package: kv/txn
    func: unfinished.found
    old: 'kind: ask, group: p.ID.Coordinator, id: p.ID,'
    new: 'kind: drop, group: g.id, id: p.ID,'
