id: OVERLOAD-35
title: a leader compacts the log that a large Raft snapshot needs
origin: own
source: "Holdfast e9417378; REP-11"
oracles: [liveness/load]
load: true
seeds: 300
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Compactor.maxPinned
    old: 'most + c.snapshots.snapshotBytes()'
    new: 'most'
