id: SAVE-07
title: a node that has missed a revocation sends the revoked client a snapshot with new values
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestStaleSnapshotsRevealNoNewValues
edits:
  - package: kv/etcd
    func: snapshotWriter.run
    old: 'auth.Frozen'
    new: 'auth.Unconfirmed'
