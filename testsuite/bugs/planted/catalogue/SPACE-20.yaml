id: SPACE-20
title: replicas that catch up fill the disk between two measurements
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/health
  run: TestCatchingUpLeavesRoom
edits:
  - package: kv/health
    func: Space.admit
    old: 'floor+s.recentlyAdmitted+s.earlierAdmitted+bytes'
    new: 'floor'
