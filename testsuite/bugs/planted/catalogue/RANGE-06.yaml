id: RANGE-06
title: a transaction checks a range only in the partitions in which it has seen keys
origin: own
source: "package kv/machine, MACH-21"
sharded: true
oracles: [serializability, model]
specification:
  class: outside
  reason: The specification takes the keys of each part as given.
edits:
  - package: kv/node/front
    func: request.place
    old: 'placed = append(placed, placedOp{raft.GroupID(g), i})'
    new: |
      if !isRangeCheck(op) || g == uint64(coordinator) || kvop.RangePart(op, g).RangeArgs.Expect.Count > 0 {
        placed = append(placed, placedOp{raft.GroupID(g), i})
      }
