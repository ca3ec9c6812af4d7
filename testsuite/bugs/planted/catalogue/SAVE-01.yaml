id: SAVE-01
title: a node without a majority sends no snapshot
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestSnapshotNeedsNoMajority
edits:
  - package: kv/etcd
    func: call.askFreshness
    old: 'return freshness{stale: true}, nil'
    new: 'return freshness{}, err'
