id: LEVEL-16
title: a late member with an older program gets a Raft snapshot
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestLateMemberWithAnOlderProgramGetsNoData
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Levels.MaySendSnapshot
    old: 'l.cfg.sharded()'
    new: 'true'
