id: RES-03
title: a client can reserve keys for as long as it likes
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
    old: 'r.Hold = min(r.Hold, t.limits.LongestHold(r.QuorumRoundTrip))'
    new: ''
