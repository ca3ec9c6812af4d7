id: TXN-03
title: a transaction whose outcome is unknown is retried with another sequence number
origin: external
source: "jetcd 0.8.2, MongoDB 4.2.6"
sharded: true
oracles: [model/applied-twice, model/failed-but-applied, serializability]
specification:
  class: outside
  reason: The specification does not include the client's retries and its validation of reads.
edits:
  - package: kv/client/core
    func: Core.dispatch
    old: 'if o.unsettled() > 0 && !o.read {'
    new: 'if o.unsettled() > 0 && !o.read && !o.txn {'
