id: DISK-11d
title: a group that becomes idle with a long log keeps all later segments
origin: own
source: "package node, sharedFlush"
directed:
  package: ./kv/node
  run: TestIdleGroupsPinNoLogSegments
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Compactor.BeginFlush
    old: 'idle && !evenIfIdle'
    new: 'idle'
