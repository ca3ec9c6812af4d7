id: SPACE-12
title: a node that is down counts as one with room, so the full node has to take all writes
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestAFullNodeAndAStoppedOneOnlyStopGrowth
edits:
  - package: kv/health
    func: Space.hasRoom
    old: 's.now.Sub(heard) < roomLasts'
    new: 'heard >= 0'
