id: OVERLOAD-27
title: a client fills a slow connection with the responses to its reads
origin: own
source: "package core, CORE-45"
directed:
  package: ./testsuite/inprocess
  run: TestLoadTrials/reads-Go
edits:
  - package: kv/client/core
    func: readWindow.hasRoom
    old: 'w.limit == 0'
    new: 'w.limit >= 0'
