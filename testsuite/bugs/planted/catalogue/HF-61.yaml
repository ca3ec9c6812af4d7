id: HF-61
title: a graceful stop fails if a job still holds a snapshot of the engine
origin: own
source: Holdfast, found by an in-process run
directed:
  package: ./kv/server
  run: TestStopWaitsForJobsThatHoldSnapshots
edits:
  - package: kv/server
    func: Server.shutDown
    old: 'if failure == nil {'
    new: 'if false {'
