id: REPLACE-03
title: a node without watches does not notice that a keyspace was replaced
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestEtcdStreamsEndWithTheContentsOfTheirKeyspace
edits:
  - package: kv/etcd
    func: space.awaitWatch
    old: 'poll == nil && f.served.any()'
    new: 'false'
