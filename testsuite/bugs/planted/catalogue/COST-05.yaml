id: COST-05
title: each range check looks at all locked keys
origin: own
source: "Holdfast c365d486; MACH-31"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/machine
    func: keyLocks.withKeys
    old: '!o.hasKeys'
    new: 'true'
