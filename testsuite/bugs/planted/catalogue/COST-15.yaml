id: COST-15
title: each page of a list counts all remaining keys again
origin: own
source: "Holdfast c365d486; ETCD-12"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/keyspace
    func: pageReader.countKeys
    old: 'p.counting != nil'
    new: 'false'
