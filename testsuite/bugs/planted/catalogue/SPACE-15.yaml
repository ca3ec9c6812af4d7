id: SPACE-15
title: a replica is copied to a node without room for it
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/placement
  run: TestARepairGoesToANodeWithRoom
edits:
  - package: kv/placement
    func: observation.hasRoom
    old: 'b.incoming[id]+v.bytes <= x.room'
    new: 'true'
