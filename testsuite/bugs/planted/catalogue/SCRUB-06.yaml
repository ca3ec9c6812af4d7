id: SCRUB-06
title: a digest covers only the first records of a replica
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestDigestsAgreeUnderLoadUnlessARecordDiffers
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: digestScan.Run
    old: 'if s.err == nil {'
    new: 's.result.Done = true; if s.err == nil {'
