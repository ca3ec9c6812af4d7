id: RES-01
title: lists get only a twentieth of the time
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/txn/reserve
  run: TestReadersDelayWritersForABoundedShareOfTheTime
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: debts.settle
    old: '2 * owed'
    new: '20 * owed'
