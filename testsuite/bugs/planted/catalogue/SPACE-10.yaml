id: SPACE-10
title: one full disk stops the writes of a majority with room
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestANodeWithoutSpaceWaitsForRoom
edits:
  - package: kv/health
    func: Space.Blocker
    old: '|| majority(voters, s.hasRoom)'
    new: ''
