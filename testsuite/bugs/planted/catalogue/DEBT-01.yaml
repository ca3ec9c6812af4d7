id: DEBT-01
title: readers that reserve again and again starve writers
origin: own
source: "Holdfast edcdb9d7; RES-7"
directed:
  package: ./kv/txn/reserve
  run: TestReadersDelayWritersForABoundedShareOfTheTime
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: Table.revoke
    old: 't.debts.end(r)'
    new: ''
