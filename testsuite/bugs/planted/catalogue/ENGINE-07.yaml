id: ENGINE-07
title: a failed engine repeats its flushes and compactions without a pause
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/storage
  run: TestAFailedEngineDoesNotSpin
edits:
  - package: kv/storage
    func: roomFS.pauseIfStopped
    old: 'f.engine.reclaimer.ctx.Err() != nil'
    new: 'false'
