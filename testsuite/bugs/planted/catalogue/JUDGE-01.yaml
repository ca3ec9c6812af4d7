id: JUDGE-01
title: the client sends a follower read as a stale read, and only Porcupine judges the run
origin: own
source: "docs/reference/guarantees.md"
directed:
  package: ./testsuite/sim
  run: TestPorcupineAloneJudgesRuns
edits:
  - package: kv/client/core
    func: op.request
    old: 'kvpb.RequestKind_READ, o.spec.Stale, o.spec.Follower'
    new: 'kvpb.RequestKind_READ, o.spec.Stale || o.spec.Follower, false'
