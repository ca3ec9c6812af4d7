id: PIN-02
title: a revocation says that nothing is left of a lease whose keys still exist
origin: own
source: "Holdfast: keys and locks were visible after RevokeLease had returned"
oracles: [model]
edits:
  - package: kv/machine
    func: leaseTable.apply
    old: 'res.Found = t.store.atLeast(feature.LevelDeletion)'
    new: 'res.Found = t.store.atLeast(feature.LevelDeletion) && l.deadline > t.clock'
