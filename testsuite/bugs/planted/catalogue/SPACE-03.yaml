id: SPACE-03
title: a keyspace that overwrites one key uses up the space for locks and small keyspaces
origin: own
source: Holdfast, planted with the disk reserve
directed:
  package: ./kv/server
  run: TestOverwritesOfOneKeyLeaveTheMarginToOthers
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: spaceCheck.keyspaceGrowth
    old: 'c.live+c.history > small'
    new: 'false'
