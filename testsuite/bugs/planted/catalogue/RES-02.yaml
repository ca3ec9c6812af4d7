id: RES-02
title: a node ends every reservation after a second, however slow the links are
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/txn/reserve
  run: TestTheLongestHoldDependsOnTheRoundTrip
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: Table.Reserve
    old: 't.limits.LongestHold(r.QuorumRoundTrip)'
    new: 't.limits.Hold'
