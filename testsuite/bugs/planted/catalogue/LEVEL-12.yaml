id: LEVEL-12
title: an unsharded cluster whose initial member is silent stays at the first level, without an ID
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestEarlyClientIsBoundToAClusterWithoutAMember
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: initialLevel.decide
    old: 'missingAreDown && level < l.cfg.MaxLevel'
    new: 'missingAreDown'
