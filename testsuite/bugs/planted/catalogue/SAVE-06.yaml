id: SAVE-06
title: a node that has a replica exports the keyspace through its client, and sorts it in a file
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestSnapshotsOnNearlyFullDisks
edits:
  - package: kv/etcd
    func: space.awaitReplica
    old: 'sp.cfg.OpenReplica == nil'
    new: 'sp.cfg.OpenReplica == nil || index > 0'
