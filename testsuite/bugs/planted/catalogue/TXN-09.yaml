id: TXN-09
title: a transaction does not lock what it only reads
origin: external
source: "write skew; cockroach#10030"
sharded: true
seeds: 10000
oracles: [serializability]
specification:
  class: covered
  rule: State/locks
edits:
  - package: kv/machine
    func: keyLocks.update
    old: 'l.readers++'
    new: 'l.readers += 0'
