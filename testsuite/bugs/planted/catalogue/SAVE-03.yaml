id: SAVE-03
title: a node with a replica needs free disk space for a snapshot
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestSnapshotsOnNearlyFullDisks
edits:
  - package: kv/etcd
    func: snapshotWriter.Write
    old: 'w.file.UsesDisk'
    new: 'true'
