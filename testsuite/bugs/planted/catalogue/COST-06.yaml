id: COST-06
title: each write looks at all locked ranges
origin: own
source: "Holdfast c365d486; MACH-31"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/machine
    func: keyLocks.inLockedRange
    old: 'return locks'
    new: 'for l := range locks.ranges { _ = l }; return locks'
