id: COST-10
title: each watch of a small range reads the whole of a large revision
origin: own
source: "Holdfast c365d486; ETCD-6"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/keyspace
    func: space.narrow
    old: 'more != nil'
    new: 'more != nil || len(req.RangeEnd) > 0'
