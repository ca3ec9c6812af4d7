id: SLOW-22
title: on slow disks, writes that waited for the window make it smaller
origin: own
source: "package core, CORE-43"
directed:
  package: ./kv/client/core
  run: TestWriteThatExpiresWithinTheTargetKeepsTheLimit
edits:
  - package: kv/client/core
    func: Core.noteExpiry
    old: 'inFlight < min(o.group.writeFloor.MinTarget(), o.targetLatency())'
    new: 'o.unqueued(inFlight)'
