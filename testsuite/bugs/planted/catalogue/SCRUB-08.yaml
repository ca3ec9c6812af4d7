id: SCRUB-08
title: the background verification skips the manifest of the engine
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/storage
  run: TestScrubVerifiesTheManifest
edits:
  - package: kv/storage
    func: Pebble.verifyManifest
    old: '*got != *want'
    new: 'got == nil'
