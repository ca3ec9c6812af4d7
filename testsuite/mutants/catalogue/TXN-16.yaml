id: TXN-16
title: a commit of an earlier term is executed in a later one
origin: own
source: "package txn, TPC-3"
directed:
  package: ./kv/machine
  run: TestTheHomeDecidesOnce
edits:
  - package: kv/machine
    func: Machine.commitTxn
    old: 'if c.Txn.Attempt.Term != res.Term {'
    new: 'if c.Txn.Attempt.Term > res.Term {'
