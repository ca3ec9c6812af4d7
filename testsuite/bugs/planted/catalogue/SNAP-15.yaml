id: SNAP-15
title: a state machine that is older than its snapshot is accepted at a start
origin: external
source: "lni/dragonboat#156, #369"
directed:
  package: ./kv/machine
  run: TestAStateOlderThanItsSnapshotIsRejected
edits:
  - package: kv/machine
    func: Open
    old: 'if m.store.meta.index < m.installed.Index {'
    new: 'if m.store.meta.index > m.store.meta.index {'
