id: RESTORE-05
title: a saved result gets another version when versions are raised
source: "MACH-4: a repetition gets the first result"
directed:
  package: ./kv/machine
  run: TestRaisesLeaveEarlierResultsTheirVersions
edits:
  - file: kv/machine/versions.go
    old: |2-
      oldest = min(oldest, s.saved[i].index)
    new: |2-
      oldest = max(oldest, s.saved[i].index)
