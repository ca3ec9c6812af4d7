id: FAIR-06
title: a write that a reservation has delayed is never resumed
origin: own
source: "package reserve, RES-6"
oracles: [memory]
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: Table.resume
    old: 't.callbacks = append(t.callbacks, w.proceed)'
    new: ''
