id: SLOW-24
title: queries of a keyspace wait for the disk of a slow follower
origin: own
source: "package kv/node, NODE-40"
directed:
  package: ./kv/server
  run: TestSlowFollowerDoesNotDelayReads
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: followerGrant.ReadDone
    old: 'g.reads.startTimer(g.read)'
    new: ''
