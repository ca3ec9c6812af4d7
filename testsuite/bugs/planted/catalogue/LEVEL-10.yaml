id: LEVEL-10
title: a client ignores the leader to which a follower refers a stale read
origin: own
source: "package node, NODE-17"
directed:
  package: ./kv/server
  run: TestReadsThroughAFollowerReportALowLevel
edits:
  - package: kv/client/core
    func: Core.handleResponse
    old: '!stale || resp.Code == kvpb.Code_NOT_LEADER'
    new: '!stale'
