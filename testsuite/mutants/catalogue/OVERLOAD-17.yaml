id: OVERLOAD-17
title: a client fills a slow connection with writes
origin: own
source: "package core, CORE-43"
directed:
  package: ./testsuite/inprocess
  run: TestLoadTrials/overload
edits:
  - package: kv/client/core
    func: writeWindow.hasRoom
    old: 'total = minWriteBytes'
    new: 'total = maxWriteBytes'
