id: SNAP-15
title: a state machine that is older than its snapshot is accepted at a start
origin: external
source: "lni/dragonboat#156, #369"
directed:
  package: ./kv/machine
  run: TestAStateOlderThanItsSnapshotIsRejected
specification:
  class: covered
  reason: It needs an engine that has lost flushed writes, and the older state is still one that a replica has had.
edits:
  - package: kv/machine
    func: Machine.load
    old: 'index < record.installed.Index'
    new: 'false'
