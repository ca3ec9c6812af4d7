id: SPACE-08
title: the spare iterator of a snapshot keeps the tables that a compaction has replaced
origin: own
source: "Holdfast e9417378; STO-8"
directed:
  package: ./kv/storage
  run: TestAnIdleSnapshotKeepsNoReplacedTables
edits:
  - package: kv/storage
    func: Pebble.compactionEnded
    old: 'sleep.Wake(p.chores.compacted)'
    new: ''
