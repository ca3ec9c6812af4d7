id: COST-02
title: scans of a keyspace step over the records that earlier entries of the batch have deleted
origin: own
source: "Holdfast c365d486; MACH-31"
directed:
  package: ./testsuite/work
  run: TestWorkGrowsLinearly
edits:
  - package: kv/machine
    func: keyspaceWriter.Delete
    old: 'w.store.keyspaceDeletes++'
    new: ''
