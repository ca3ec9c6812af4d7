id: COST-12
title: WATCH compares every key with every other
origin: own
source: "Holdfast c365d486"
directed:
  package: ./testsuite/work
  run: TestCallsGrowLinearly/Redis
edits:
  - package: kv/redis
    func: transaction.unwatched
    old: '!seen[string(key)]'
    new: '!slices.ContainsFunc(fresh, func(other []byte) bool { return string(other) == string(key) })'
    imports: [slices]
