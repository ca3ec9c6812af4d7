id: POWER-03
title: the real file system repeats an fdatasync that has failed, and trusts the second one
origin: own
source: Holdfast, planted for the disk errors of live runs
testbed: live
seeds: 100
oracles: [recovery]
edits:
  - package: kv/osio
    func: retryingFile.SyncData
    old: 'return retryOnEINTR(f.File.SyncData)'
    new: |
      if retryOnEINTR(f.File.SyncData) == nil {
        return nil
      }
      return retryOnEINTR(f.File.SyncData)
