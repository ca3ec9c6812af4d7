id: OVERLOAD-13
title: resent reads are not marked, so a busy node executes each copy
origin: own
source: "package core, CORE-43"
directed:
  package: ./kv/client/core
  run: TestReadWaitsForItsQueuedCopyUntilThatIsShed
edits:
  - package: kv/client/core
    func: Core.send
    old: 'req.Resent = o.read'
    new: 'req.Resent = false'
