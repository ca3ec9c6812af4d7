id: TXN-17
title: a coordinator prepares again without checking whether the transaction was committed
origin: own
source: "package txn, TPC-3"
oracles: [specification/StartAttempt/not-committed]
sharded: true
specification:
  class: covered
  rule: StartAttempt/not-committed
edits:
  - package: kv/txn
    func: Manager.Begin
    old: 'c.unused = unused'
    new: 'c.unused = unused || c.phase == checking'
