id: LOCK-25
title: a call of Lock that has taken a place over claims that it was not applied
origin: own
source: "Holdfast e9417378; PLAIN-4"
directed:
  package: ./kv/server
  run: TestInterruptedTakeoverOfAPlaceIsUnknown
edits:
  - package: kv/service
    func: place.mayHaveTakenOver
    old: 'p.adopted'
    new: 'false'
