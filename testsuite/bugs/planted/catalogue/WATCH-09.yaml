id: WATCH-09
title: a client that only watches returns to a dead leader again and again
origin: own
source: Holdfast, seed 24775
directed:
  package: ./kv/client/core
  run: TestWatchLeavesASilentLeader
edits:
  - package: kv/client/core
    func: endpointSet.suspect
    old: 'since = max(e.lastResponse, o.cur.sent.Add(o.spec.Watch.Wait))'
    new: ''
