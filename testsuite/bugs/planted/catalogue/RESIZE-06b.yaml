id: RESIZE-06b
title: a partition that shrinks in several steps passes through a majority in one zone
origin: own
source: "package placement, PLACE-14"
directed:
  package: ./kv/placement
  run: TestStepsStaySpreadOverZones
edits:
  - package: kv/placement
    func: planner.next
    old: 'c.weakens(nodes) || c.crowds(nodes)'
    new: 'c.weakens(nodes)'
  - package: kv/placement
    func: planner.drops
    old: 'cmp.Compare(count[b.zone(y)], count[b.zone(x)])'
    new: '0 * len(count)'
