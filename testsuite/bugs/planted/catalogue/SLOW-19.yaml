id: SLOW-19
title: a snapshot never gets a longer pause, so a slow cluster has no backups
origin: own
source: "Holdfast c365d486; FLOW-5"
directed:
  package: ./testsuite/inprocess
  run: TestBackupsOfSlowClusters
edits:
  - package: kv/flow
    func: GrantPause
    old: 'MaxPause'
    new: 'UsualPause'
