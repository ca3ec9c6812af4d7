id: COST-11
title: each DBSIZE in a transaction copies all listed keys
origin: own
source: "Holdfast c365d486"
directed:
  package: ./testsuite/work
  run: TestCallsGrowLinearly/Redis
edits:
  - package: kv/client/core
    func: Tx.listFrom
    old: 'len(stored) + t.keysAdded(f, keys.Intersect(f.keys))'
    new: 'len(t.withOwnWrites(stored, keys.Intersect(f.keys), spec))'
