# The locked key outlives its TTL or its lease.
id: TTL-14
title: a sweep resumes after a key that it skipped because the key was locked
origin: own
source: "MACH-15"
sharded: true
oracles: [model, liveness]
edits:
  - package: kv/machine
    func: expiryTable.sweepRange
    old: 'if !skipped {'
    new: 'if !skipped || len(due) > 1 {'
