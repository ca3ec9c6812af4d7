id: SCRUB-04
title: a pass reads as fast as the disk allows
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestARequestedScrubHasABoundedRate
edits:
  - package: kv/server
    func: pacedFile.ReadAt
    old: 'time.Duration(steps)*scrubPause'
    new: '0'
