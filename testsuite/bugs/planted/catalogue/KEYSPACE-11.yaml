id: KEYSPACE-11
title: sweeps are slower than writes
origin: external
source: "k3s-io/k3s#10619"
directed:
  package: ./kv/keyspace
  run: TestSweepsOutpaceWrites
edits:
  - package: kv/keyspace
    func: space.sweep
    old: 'int64(budget)+2*paid'
    new: 'int64(budget)'
