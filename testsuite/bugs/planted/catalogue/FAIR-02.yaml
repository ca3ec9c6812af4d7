id: FAIR-02
title: a reserved read does not wait for the writes in flight
origin: own
source: "package reserve, RES-2"
oracles: [starvation]
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: Table.awaitWrites
    old: 'c.isWrittenBy(w)'
    new: 'false'
