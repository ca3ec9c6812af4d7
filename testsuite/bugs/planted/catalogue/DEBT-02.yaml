id: DEBT-02
title: leaders whose debts differ grant different reservations, so a slow list starves
origin: own
source: "Holdfast c365d486; RES-8"
directed:
  package: ./kv/txn/reserve
  run: TestLeadersGrantTheSameReservations
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: debts.forbid
    old: 'steps*hold/2'
    new: '0*steps'
