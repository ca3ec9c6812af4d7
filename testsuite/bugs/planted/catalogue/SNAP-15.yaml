id: SNAP-15
title: a state machine that is older than its snapshot is accepted at a start
origin: external
source: "lni/dragonboat#156, #369"
directed:
  package: ./kv/machine
  run: TestAStateOlderThanItsSnapshotIsRejected
edits:
  - package: kv/machine
    func: Machine.load
    old: 'index < record.installed.Index'
    new: 'false'
