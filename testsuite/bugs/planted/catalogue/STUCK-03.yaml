id: STUCK-03
title: each new leader begins to wait anew, so a series of them hides an outage
origin: own
source: "Holdfast 18c535b9"
directed:
  package: ./kv/replica
  run: TestANewLeaderIsStuckUntilItEndsAnOutage
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Replica.watchProgress
    old: 'w.observe(now, r.applied, r.raft.LastIndex())'
    new: 'if r.raft.Role() == raft.Leader { w.observe(now, r.applied, r.raft.LastIndex()) }'
