id: TXN-13
title: a cluster snapshot is taken while transactions are prepared
origin: own
source: "the write barrier of kv/replica: the view waits until no prepared transaction is left"
sharded: true
seeds: 10000
oracles: [serializability, snapshot]
specification:
  class: outside
  rule: ReadPartition/nothing-prepared
edits:
  - package: kv/replica
    func: Barrier.takeView
    old: 'b.state.txns.Prepared > 0 ||'
    new: ''
