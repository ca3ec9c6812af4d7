id: FAIR-05
title: the reservation of a client that is gone never expires
origin: own
source: "package reserve, RES-3"
oracles: [memory]
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: Table.expire
    old: 'r.grantedAt.Add(r.Hold)'
    new: 'r.grantedAt.Add(1000 * r.Hold)'
