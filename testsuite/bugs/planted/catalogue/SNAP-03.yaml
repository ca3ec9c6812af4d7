id: SNAP-03
title: an older snapshot replaces a newer state
origin: external
source: bootjp/elastickv 282304e9 ; databendlabs/openraft ac3e5a89
directed:
  package: ./kv/machine
  run: TestAStaleSnapshotIsRejected
specification:
  class: covered
  reason: A state that goes back is still one that a replica has had, and the replica offers no older snapshot to its state machine in these runs.
edits:
  - package: kv/machine
    func: Machine.loadStaged
    old: 'case mark.Index <= m.store.meta.index:'
    new: 'case mark.Index == 0:'
  - package: kv/machine
    func: Machine.loadStaged
    old: 'case mark.Term < m.store.meta.term:'
    new: 'case mark.Term == 0:'
