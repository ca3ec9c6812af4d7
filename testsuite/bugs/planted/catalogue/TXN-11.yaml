id: TXN-11
title: a participant aborts a prepared transaction after a timeout, without querying the decision
origin: external
source: "yugabyte-db#30555"
sharded: true
oracles: [serializability]
specification:
  class: covered
  rule: SendAbortPart/query-rejected
edits:
  - package: kv/txn
    func: resolver.resolve
    old: 'kind: msgQuery, group: p.ID.Coordinator, id: p.ID,'
    new: 'kind: msgAbort, group: g.id, id: p.ID,'
