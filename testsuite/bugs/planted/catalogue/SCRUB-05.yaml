id: SCRUB-05
title: a segment that is pruned during a pass counts as damage
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/wal
  run: TestScrubTakesNoDeletedSegmentForDamage
specification:
  class: other-layer
edits:
  - package: kv/wal
    func: Log.Scrub
    old: 'case n < oldest:'
    new: 'case false:'
