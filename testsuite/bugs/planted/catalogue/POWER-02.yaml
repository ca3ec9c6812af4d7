id: POWER-02
title: the real file system skips the sync of a directory, so a power loss removes the log
origin: own
source: Holdfast, planted for the power losses of live runs
testbed: live
oracles: [recovery, linearizability, ledger, state-hash, election-safety]
plan: POWER-01
edits:
  - package: kv/osio
    func: retryingFile.Sync
    old: 'return retryOnEINTR(f.File.Sync)'
    new: |
      if info, err := f.File.Stat(); err == nil && info.IsDir() {
        return nil
      }
      return retryOnEINTR(f.File.Sync)
