id: FAIR-04
title: a participant prepares keys that are reserved for another transaction
origin: own
source: "package reserve, RES-1"
directed:
  package: ./kv/node
  run: TestWritesAndTransactionsWaitForAReservation
specification:
  class: not-safety
edits:
  - package: kv/txn
    func: Manager.proposePrepare
    old: '!m.reservations.Admit(w)'
    new: '!m.reservations.Admit(w) && false'
