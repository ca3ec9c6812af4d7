id: COST-08
title: each watch of one key reads the whole of a large revision
origin: own
source: "Holdfast c365d486; ETCD-6"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/keyspace
    func: space.narrow
    old: 'len(req.Key) == 0'
    new: 'len(req.Key) >= 0'
