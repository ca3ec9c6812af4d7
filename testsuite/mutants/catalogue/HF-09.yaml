id: HF-09
title: a group shrinks to the nodes that live though those are too few
origin: own
source: Holdfast, seeds 5380 and 20670 with partitions
directed:
  package: ./kv/placement
  run: TestDeadVotersAreKeptUntilThereAreEnoughCopies
edits:
  - package: kv/placement
    func: observation.keepDead
    old: 'len(nodes) >= leastKept && len(nodes)%2 == 1 {'
    new: 'len(nodes)%2 == 1 {'
