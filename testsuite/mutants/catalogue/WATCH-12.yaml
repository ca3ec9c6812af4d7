id: WATCH-12
title: the followers of a quiescent leader look unreachable while a client watches
source: Holdfast
directed:
  package: ./kv/node
  run: TestRequestsToAQuiescentGroupMakeNoFollowerSilent
edits:
  - file: raft/status.go
    old: "SinceHeard: r.sinceHeard(p),"
    new: "SinceHeard: r.now - p.lastContact,"
