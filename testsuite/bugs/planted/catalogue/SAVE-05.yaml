id: SAVE-05
title: a snapshot comes from a replica that lacks acknowledged writes, although there is a majority
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/etcd
  run: TestSnapshotReadsNoReplicaThatIsBehind
edits:
  - package: kv/etcd
    func: space.awaitReplica
    old: 'replica.Index >= index'
    new: 'replica.Index > 0'
