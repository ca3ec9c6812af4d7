id: REACH-06
title: the end of a move waits for the next report
origin: own
source: "docs/reference/problems.md"
directed:
  package: ./testsuite/sim
  run: TestMovesDoNotWaitForReports
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.Turn
    old: 'a.reportEarly(now)'
    new: ''
