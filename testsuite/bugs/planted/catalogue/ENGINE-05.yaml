id: ENGINE-05
title: writes wait for the sync of the manifest to learn the depth of level 0
origin: own
source: "Holdfast c365d486; STO-6"
directed:
  package: ./testsuite/inprocess
  run: TestHangingManifestsDelayNoWrites
edits:
  - package: kv/storage
    func: OpenPebble
    old: 'p.chores.lastDepth'
    new: 'func() int { return int(p.db.Metrics().Levels[0].Sublevels) }'
