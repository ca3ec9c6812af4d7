id: OVERLOAD-30
title: any number of small entries that scan many keys share one apply job
origin: own
source: "Holdfast c365d486"
directed:
  package: ./kv/machine
  run: TestApplyingStopsAfterLongScans
edits:
  - package: kv/machine
    func: store.scanRecords
    old: 'scanned-freeScannedRecords'
    new: '0*scanned'
