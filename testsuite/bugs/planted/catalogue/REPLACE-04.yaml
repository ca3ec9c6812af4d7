id: REPLACE-04
title: a stream that can get no more watches stays open after the last one was compacted
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestEtcdStreamEndsWithItsLastCompactedWatch
edits:
  - package: kv/etcd
    func: call.watch
    old: 'lastRequest && w.compacted'
    new: 'lastRequest && false'
