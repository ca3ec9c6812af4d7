id: RES-05
title: a transaction reserves its keys for at most a second, however slow the links are
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/client/core
  run: TestTxnRunReservesLongerOnSlowLinks
edits:
  - package: kv/client/core
    func: txnTurn.operationEnded
    old: 't.holds.observe(now.Sub(max(t.began, t.lastRead)))'
    new: ''
