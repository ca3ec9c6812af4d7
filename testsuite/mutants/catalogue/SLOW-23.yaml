# The load trials fail only if the elections also take long, which is in a few runs of a hundred.
id: SLOW-23
title: a write window needs ten round trips to reopen on slow links
origin: own
source: "package core, CORE-43"
directed:
  package: ./kv/client/core
  run: TestWriteWindowReopensWithinAFewRoundTrips
edits:
  - package: kv/client/core
    func: writeWindow.observe
    old: 'if o.atFloor(latency) {'
    new: 'if o.atFloor(latency) && false {'
