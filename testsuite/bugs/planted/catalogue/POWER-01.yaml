id: POWER-01
title: the real file system skips fdatasync, so the log is never synced
origin: own
source: Holdfast, planted for the power losses of live runs
testbed: live
oracles: [recovery, linearizability, ledger, state-hash, election-safety]
edits:
  - package: kv/osio
    func: retryingFile.SyncData
    old: 'return retryOnEINTR(f.File.SyncData)'
    new: 'return nil'
