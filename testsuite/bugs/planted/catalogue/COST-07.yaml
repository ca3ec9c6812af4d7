id: COST-07
title: each condition on a large value reads it again
origin: own
source: "Holdfast c365d486; MACH-31"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/machine
    func: store.fetchOnce
    old: 's.largeReads[string(key)] = res'
    new: ''
