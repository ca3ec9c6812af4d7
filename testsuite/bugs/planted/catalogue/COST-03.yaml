id: COST-03
title: each range check and range delete looks at all writes of its batch
origin: own
source: "Holdfast c365d486; MACH-31"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/machine
    func: batchSlowsScans
    old: '<= maxSkippedWrites'
    new: '>= 0'
