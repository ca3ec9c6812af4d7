id: RESIZE-02
title: a partition shrinks to a silent replica and drops a working one
origin: own
source: "package placement, PLACE-14"
oracles: [rules/keeps-silent-replica]
sharded: true
edits:
  - package: kv/placement
    func: planner.next
    old: 'c.weakens(nodes) || c.crowds(nodes)'
    new: 'c.crowds(nodes)'
