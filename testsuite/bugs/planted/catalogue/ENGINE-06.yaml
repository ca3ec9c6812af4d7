id: ENGINE-06
title: closing a snapshot waits for the sync of the manifest
origin: own
source: "Holdfast c365d486; STO-6"
directed:
  package: ./testsuite/inprocess
  run: TestHangingManifestsDelayNoWrites
edits:
  - package: kv/storage
    func: pebbleSnapshot.Close
    old: 's.engine.chores.closeLater(s.s)'
    new: '_ = s.s.Close()'
