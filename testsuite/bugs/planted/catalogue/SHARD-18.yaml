id: SHARD-18
title: two moves that cannot finish wait for each other
origin: own
source: MIT 6.824 shardkv folklore
directed:
  package: ./kv/placement
  run: TestStuckMovementsDoNotWaitForEachOther
edits:
  - package: kv/placement
    func: observation.currentMoves
    old: |
      if !b.stuck(p) {
      	m.add(b.participants(p, p.Replicas), 1)
      }
    new: 'm.add(b.participants(p, p.Replicas), 1)'
