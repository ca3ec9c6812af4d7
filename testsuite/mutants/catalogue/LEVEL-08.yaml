id: LEVEL-08
title: a follower that missed an upgrade rejects a stale read for good
origin: own
source: "package node, NODE-17"
directed:
  package: ./kv/node
  run: TestFollowerLeavesRejectionsForTheLevelToTheLeader
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.rejectLevel
    old: 'q.req.Stale && !leads(q.replica)'
    new: 'false'
