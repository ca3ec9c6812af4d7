id: BACKUP-03
title: an increment misses the first change after its parent
origin: external
source: "cockroach#62564: incremental backups without rows"
quick: true
oracles: [snapshot, watch]
edits:
  - package: kv/machine
    func: Machine.Newest
    old: 'return m.restore.version(m.meta.index) }'
    new: 'return m.restore.version(m.meta.index + 1) }'
