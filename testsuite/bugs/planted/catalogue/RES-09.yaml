id: RES-09
title: a transaction with many reads gets no more time on slow links than one with few
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/client/core
  run: TestTxnRunReservesLongerOnSlowLinks
edits:
  - package: kv/client/core
    func: txnTurn.operationEnded
    old: 't.operations++'
    new: ''
