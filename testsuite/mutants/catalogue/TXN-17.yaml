id: TXN-17
title: a coordinator asks for promises again without looking whether the transaction was committed
source: "package txn, TPC-3"
directed:
  package: ./kv/txn
  run: TestTransactionsAreAtomicInABadNetwork
edits:
  - file: kv/txn/coordinate.go
    old: |2
      			c.unused = unused
    new: |2
      			c.unused = unused || c.phase == checking
