id: RESIZE-06
title: a partition shrinks to a majority in one zone
origin: own
source: "package placement, PLACE-14"
oracles: [rules/crowded-zone]
sharded: true
edits:
  - package: kv/placement
    func: planner.next
    old: 'c.weakens(nodes) || c.crowds(nodes)'
    new: 'c.weakens(nodes)'
  - package: kv/placement
    func: planner.next
    old: 'nodes = without(nodes, c.drops(nodes)[:1])'
    new: 'nodes = nodes[:len(nodes)-1]'
