id: COST-09
title: a script sums up its whole transaction after each command
origin: own
source: "Holdfast c365d486"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/client/core
    func: Tx.Usage
    old: 'u := t.usage'
    new: 'u := t.usage; u.Writes = 0; for _, k := range t.keys { u.Writes += len(k.writes) }'
