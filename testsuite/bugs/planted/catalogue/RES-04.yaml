id: RES-04
title: shared and other readers take half of the time each
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/txn/reserve
  run: TestBothKindsOfReadersLeaveWritersTime
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: debts.settle
    old: 'other.paidAt = other.paidAt.Add(owed)'
    new: ''
