id: SAVE-02
title: a snapshot that cannot be taken fails with a code after which etcdctl retries forever
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestSnapshotWithoutReplicaOrLeaderFails
edits:
  - package: kv/etcd
    func: space.serveStream
    old: 'm.conclusive &&'
    new: 'false &&'
