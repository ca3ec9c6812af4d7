id: SPACE-11
title: a full node keeps replicating until its reserve is gone
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestOneFullDiskIsOneFailedNode
edits:
  - package: kv/health
    func: Space.Withdraws
    old: 'switch {'
    new: 'switch { case s.of(id) != Exhausted: return false;'
