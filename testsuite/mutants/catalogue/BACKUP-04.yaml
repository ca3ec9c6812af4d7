id: BACKUP-04
title: an incremental backup misses that a lease was renewed
source: "BAK-6: a renewal changes the TTL of a key, but not its version"
directed:
  package: ./kv/backup
  run: TestChainsYieldTheLastTTLs
edits:
  - file: kv/backup/changes.go
    old: |2-
      case !closeEnough(was.TTL, e.TTL) || was.Leased != e.Leased:
    new: |2-
      case was.Leased != e.Leased:
