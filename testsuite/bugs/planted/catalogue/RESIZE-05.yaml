id: RESIZE-05
title: growth delays the repair of a dead replica
origin: own
source: "package placement, PLACE-15"
oracles: [rules/repair-postponed]
sharded: true
edits:
  - package: kv/placement
    func: observation.classify
    old: 'return growth'
    new: 'return repair'
