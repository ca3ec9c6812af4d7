# A restore brings back the old value of a key.
id: SAVED-01
title: an incremental backup skips the records of keyspaces whose size is unchanged
origin: own
source: no system in particular
directed:
  package: ./kv/backup
  run: TestScheduledBackupsKeepTheirInvariants
edits:
  - package: kv/backup
    func: Changes
    old: '!bytes.Equal(was.Value, e.Value)'
    new: 'len(was.Value) != len(e.Value)'
