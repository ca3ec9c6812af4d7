id: TXN-16
title: a commit of an earlier term is executed in a later one
origin: own
source: "package txn, TPC-3"
sharded: true
directed:
  package: ./kv/machine
  run: TestTheCoordinatorDecidesOnce
specification:
  class: covered
  rule: Commit/own-term
  test: {package: ./kv/txn, run: TestTransactionsAreAtomicInABadNetwork}
edits:
  - package: kv/machine
    func: coordinator.commit
    old: 'if c.Txn.Attempt.Term != res.Term {'
    new: 'if c.Txn.Attempt.Term > res.Term {'
