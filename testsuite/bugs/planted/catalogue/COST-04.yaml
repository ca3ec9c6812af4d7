id: COST-04
title: each operation searches all earlier operations of its command
origin: own
source: "Holdfast c365d486; MACH-31"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/machine
    func: withIndex
    old: '> maxUnindexedOps'
    new: '< 0'
