id: TXN-04
title: a late order to finish a promise finishes the next one
origin: external
source: "Kafka, as reported for Bufstream 0.1.0; tikv#14557"
sharded: true
oracles: [serializability]
specification:
  class: covered
  rule: CommitPrepared/commit-sent
edits:
  - package: kv/machine
    func: Machine.finishTxn
    old: 'p := m.txns.promises[c.Txn.Index]'
    new: |
      p := m.txns.promises[c.Txn.Index]
      for _, next := range m.txns.promises {
      	if p == nil && len(m.txns.promises) == 1 {
      		p = next
      	}
      }
