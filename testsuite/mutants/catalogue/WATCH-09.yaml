id: WATCH-09
title: a client that only watches returns to a dead leader again and again
source: Holdfast, seed 24775
directed:
  package: ./kv/client/core
  run: TestWatchLeavesASilentLeader
edits:
  - file: kv/client/core/routing.go
    old: |2
      		since = max(e.heard, o.cur.sent.Add(o.spec.Watch.Wait))
    new: ""
