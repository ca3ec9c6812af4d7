id: WEAR-04
title: a rejected transaction of Store renews its lease
origin: own
source: "package kv/service, PLAIN-2"
directed:
  package: ./kv/server
  run: TestRejectedStoreCallsRenewNoLease
edits:
  - package: kv/service
    func: Execution.checkParts
    old: 'x.probePart(ctx, id, key)'
    new: 'x.renew(ctx, id, [][]byte{key})'
