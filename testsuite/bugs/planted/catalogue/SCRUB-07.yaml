id: SCRUB-07
title: a replica applies entries beyond the index of its digest
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestDigestsAgreeUnderLoadUnlessARecordDiffers
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Replica.takeEntries
    old: 'hi = r.digester.bound(hi)'
    new: ''
