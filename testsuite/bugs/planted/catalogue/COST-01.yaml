id: COST-01
title: each scan of a keyspace looks at all writes of its batch
origin: own
source: "Holdfast c365d486; ETCD-6"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/keyspace
    func: table.liveKeys
    old: 'return &o.live'
    new: 'for key := range t.written { _ = key }; return &o.live'
