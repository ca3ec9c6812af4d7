id: SPACE-22
title: on a nearly full disk, a client that finds a lock held gets NO_SPACE
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestFullDisksOnlyStopGrowth
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: growthOf
    old: 'if probesLease(ops) {'
    new: 'if false {'
