id: SNAP-17b
title: an incomplete snapshot is installed
origin: external
source: "NodeDB-Lab/nodedb#162 (in epic #165)"
directed:
  package: ./kv/machine
  run: TestAnIncompleteOrMismatchedSnapshotIsRejected
specification:
  class: covered
  reason: No sender in these runs asks for the installation of an incomplete snapshot.
edits:
  - package: kv/machine
    func: Machine.loadStaged
    old: 'case !s.progress.final:'
    new: 'case s.progress.pairs == 0:'
