id: SPACE-04
title: an idle node keeps the disk space of deleted keys
origin: own
source: Holdfast, planted with the disk reserve
directed:
  package: ./kv/storage
  run: TestAnIdleEngineReturnsTheSpaceOfDeletedData
edits:
  - package: kv/storage
    func: Pebble.noteGarbage
    old: 'sleep.Wake(p.reclaimer.wake)'
    new: '_ = sleep.Wake'
