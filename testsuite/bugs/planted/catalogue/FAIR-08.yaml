id: FAIR-08
title: the delayed writes are not limited
origin: own
source: "package reserve, RES-6"
oracles: [memory]
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: Table.Delay
    old: 'len(t.delayed) >= t.limits.Writes'
    new: 'false'
