id: COST-14
title: each claim of a range looks at all reserved ranges
origin: own
source: "Holdfast c365d486"
directed:
  package: ./testsuite/work
  run: TestCallsGrowLinearly/Go
specification:
  class: not-safety
edits:
  - package: kv/txn/reserve
    func: index.conflictWith
    old: 'for _, o := range x.ranges.Overlapping(c.From, c.To) {'
    new: 'x.ranges.All(); for _, o := range x.ranges.Overlapping(c.From, c.To) {'
