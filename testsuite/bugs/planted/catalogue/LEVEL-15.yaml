id: LEVEL-15
title: a late member with an older program gets the entry that raises the level
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestLateMemberWithAnOlderProgramGetsNoData
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Levels.MayAppend
    old: 'l.cfg.sharded()'
    new: 'true'
