id: SCRUB-01
title: a node does not verify its data after it starts
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestColdDamageIsFoundAndRepaired
edits:
  - package: kv/server
    func: scrubber.run
    old: 'time.NewTimer(firstScrubAfter)'
    new: 'time.NewTimer(scrubEvery)'
