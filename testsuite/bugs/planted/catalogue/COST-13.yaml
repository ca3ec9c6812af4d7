id: COST-13
title: each list of a transaction tries all ranges that were fetched before
origin: own
source: "Holdfast c365d486"
directed:
  package: ./testsuite/work
  run: TestCallsGrowLinearly/Go
edits:
  - package: kv/client/core
    func: txLists.sourcesFor
    old: 'l.fetched.Overlapping(string(keys.From), string(keys.To))'
    new: 'l.fetched.Overlapping(string(keys.From[:0]), "")'
