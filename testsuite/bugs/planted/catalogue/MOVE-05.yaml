id: MOVE-05
title: partitions wait for the cleaning of a lost disk or a removed node
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/placement
  run: TestCleaningWaitsOnlyForStoresThatExist
edits:
  - package: kv/placement
    func: observation.remains
    old: 'n != nil && (n.Store != o.store || n.State == Removed)'
    new: 'n == nil && o.store == 0'
