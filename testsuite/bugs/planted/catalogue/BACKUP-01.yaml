id: BACKUP-01
title: a backup gets its final name before its content is durable
origin: own
source: "BAK-1; many programs rename files without a sync"
oracles: [snapshot/backup]
edits:
  - package: kv/backup
    func: Pending.Commit
    old: |
      if err == nil {
      	err = p.file.Sync()
      }
    new: ''
