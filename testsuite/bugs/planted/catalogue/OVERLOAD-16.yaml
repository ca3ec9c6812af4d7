id: OVERLOAD-16
title: calls that are canceled at their deadline do not slow the client down
origin: own
source: "package core, CORE-43"
directed:
  package: ./kv/client/core
  run: TestWritesCanceledAtTheirDeadlineAreNotReplaced
edits:
  - package: kv/client/core
    func: Core.giveUp
    old: 'c.noteExpiry(now, o)'
    new: 'if reason == ReasonDeadline { c.noteExpiry(now, o) }'
