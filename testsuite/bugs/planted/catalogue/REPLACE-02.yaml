id: REPLACE-02
title: streams outlast a restore or a drop of their keyspace
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestEtcdStreamsEndWithTheContentsOfTheirKeyspace
edits:
  - package: kv/etcd
    func: servedStreams.endBefore
    old: 'began <= s.began'
    new: 'true'
