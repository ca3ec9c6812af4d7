id: GAP-02
title: a gap that an old snapshot has found hides a key that was put since
origin: own
source: "package storage, STO-5"
directed:
  package: ./kv/storage
  run: TestASnapshotKeepsItsOwnGaps
edits:
  - package: kv/storage
    func: gapIndex.probe
    old: 'x.add(f, live)'
    new: 'x.add(f, nil)'
