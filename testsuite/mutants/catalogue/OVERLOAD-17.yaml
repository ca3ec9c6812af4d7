id: OVERLOAD-17
title: a client fills a slow connection with writes
origin: own
source: "package core, CORE-43"
directed:
  package: ./kv/client/core
  run: TestEachGroupHasItsOwnWriteLimit
edits:
  - package: kv/client/core
    func: writeWindow.hasRoom
    old: 'total = minWriteBytes'
    new: 'total = maxWriteBytes'
