id: OVERLOAD-07
title: a client resends every request whose response is late
origin: own
source: "package core, CORE-42"
directed:
  package: ./kv/client/core
  run: TestResendsAreBudgetedUntilThereIsAnotherLeader
edits:
  - package: kv/client/core
    func: Core.timedOut
    old: '!c.mayResend(now, o, silent)'
    new: 'false'
