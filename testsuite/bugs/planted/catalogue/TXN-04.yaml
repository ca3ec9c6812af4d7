id: TXN-04
title: a late commit message for one prepared transaction commits the next one
origin: external
source: "Kafka, as reported for Bufstream 0.1.0; tikv#14557"
sharded: true
oracles: [serializability]
specification:
  class: covered
  rule: CommitPrepared/commit-sent
edits:
  - package: kv/machine
    func: participant.commitPrepared
    old: 'txn := p.byIndex[c.Txn.Index]'
    new: |
      txn := p.byIndex[c.Txn.Index]
      for _, next := range p.byIndex {
      	if txn == nil && len(p.byIndex) == 1 {
      		txn = next
      	}
      }
