id: BACKUP-03
title: an incremental backup misses the first change after its parent
origin: external
source: "cockroach#62564: incremental backups without rows"
quick: true
oracles: [snapshot, watch]
edits:
  - package: kv/machine
    func: Machine.Newest
    old: 'at(m.store.meta.index)'
    new: 'at(m.store.meta.index + 1)'
