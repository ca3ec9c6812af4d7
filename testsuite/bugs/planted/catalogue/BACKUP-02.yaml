id: BACKUP-02
title: an incremental backup misses deleted keys that sort after the last remaining key
origin: own
source: "a merge of two sorted lists that ends with the shorter one"
oracles: [snapshot/wrong-pairs]
seeds: 8000
edits:
  - package: kv/backup
    func: Changes
    old: 'skip(nil)'
    new: ''
