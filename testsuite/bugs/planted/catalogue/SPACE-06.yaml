id: SPACE-06
title: a burst of writes takes the whole disk reserve between two measurements
origin: own
source: Holdfast, where a paced writer in the test had hidden it
directed:
  package: ./kv/server
  run: TestABurstLeavesHalfOfTheReserve
edits:
  - package: kv/server
    func: spaceWatch.measureNow
    old: 'sleep.Wake(w.wake)'
    new: '_ = sleep.Wake'
