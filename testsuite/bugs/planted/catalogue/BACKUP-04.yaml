id: BACKUP-04
title: an incremental backup misses that a lease was renewed
origin: own
source: "BAK-6: a renewal changes the TTL of a key, but not its version"
oracles: [snapshot/backup]
edits:
  - package: kv/backup
    func: Changes
    old: 'case !closeEnough(was.TTL, e.TTL) || was.Leased != e.Leased ||'
    new: 'case was.Leased != e.Leased ||'
