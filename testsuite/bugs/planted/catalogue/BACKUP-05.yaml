id: BACKUP-05
title: the reads of a backup wait behind a flush of the engine
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/node
  run: TestHangingFlushDelaysNoBackup
specification:
  class: not-safety
edits:
  - package: kv/node
    func: sharedFlush.start
    old: 'env.LaneFlush'
    new: 'env.LaneSnapshot'
