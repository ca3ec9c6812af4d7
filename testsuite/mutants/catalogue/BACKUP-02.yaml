id: BACKUP-02
title: an increment misses keys that were deleted behind the last one
origin: own
source: "a merge of two sorted lists that ends with the shorter one"
quick: true
oracles: [snapshot/wrong-pairs]
edits:
  - package: kv/backup
    func: Changes
    old: 'skip(nil)'
    new: ''
