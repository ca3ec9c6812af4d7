id: OVERLOAD-29
title: one quick response opens the write window under a lasting overload
origin: own
source: "package core, CORE-43"
directed:
  package: ./kv/client/core
  run: TestWriteLimitGrowsInStepsWhileCallsAreShed
edits:
  - package: kv/client/core
    func: writeWindow.observe
    old: 'if shedding {'
    new: 'if shedding && false {'
