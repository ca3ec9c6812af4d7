id: CAP-01
title: views that are taken at the same time exceed the limit of cluster snapshots
origin: own
source: "Holdfast edcdb9d7; NODE-20"
directed:
  package: ./kv/node
  run: TestConcurrentSnapshotsStayWithinTheLimit
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: takeRequest.ReadDone
    old: '!t.snapshots.makeRoom(t.req.Snapshot)'
    new: 'false'
