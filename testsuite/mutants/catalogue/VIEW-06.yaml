id: VIEW-06
title: a snapshot gives a key the TTL of a version that was overwritten
source: "MACH-18: a key expires as its last write says"
directed:
  package: ./kv/machine
  run: TestAViewReportsTTLs
edits:
  - file: kv/machine/viewttl.go
    old: |2-
      if found && pairs[i].Version == e.version {
    new: |2-
      if found {
