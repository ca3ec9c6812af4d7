id: TXN-13
title: a snapshot of all partitions is taken while transactions are half done
origin: own
source: "the gate of kv/replica: the view waits until no promise is left"
sharded: true
seeds: 10000
oracles: [serializability, snapshot]
specification:
  class: outside
  rule: ReadPartition/nothing-prepared
edits:
  - package: kv/replica
    func: Replica.takeView
    old: 'r.txns.Prepared > 0 ||'
    new: ''
