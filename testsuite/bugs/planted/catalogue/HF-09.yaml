id: HF-09
title: a group shrinks to its live nodes although they are too few
origin: own
source: Holdfast, found by the simulation of a sharded cluster
oracles: [rules/too-few-copies]
sharded: true
edits:
  - package: kv/placement
    func: observation.keepDead
    old: 'len(nodes) >= leastKept && len(nodes)%2 == 1 {'
    new: 'len(nodes)%2 == 1 {'
