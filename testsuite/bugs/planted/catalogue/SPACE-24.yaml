id: SPACE-24
title: a write of the log that meets the probe of a quota stops the node
origin: own
source: "Holdfast 18c535b9"
directed:
  package: ./kv/server
  run: TestANodeBelowAHiddenQuotaKeepsServing
edits:
  - package: kv/server
    func: hiddenQuota.mayBeProbe
    old: 'datadir.IsFull(err) &&'
    new: 'false &&'
