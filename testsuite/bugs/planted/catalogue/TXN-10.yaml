id: TXN-10
title: after a conflict, a client retries its writes without reading again
origin: external
source: "TiDB 2.1.7, by Jepsen"
sharded: true
oracles: [serializability, model]
quick: true
specification:
  class: outside
  reason: The specification does not include the client's retries and its validation of reads.
edits:
  - package: kv/client/core
    func: TxnRun.committed
    old: 'return r.backOff(now)'
    new: |
      items := a.tx.Items()
      for i := range items {
      	items[i].Kind, items[i].ExpectVersion = Put, 0
      }
      return r.submit(TxnCommit, Op{Kind: Batch, Items: items})
