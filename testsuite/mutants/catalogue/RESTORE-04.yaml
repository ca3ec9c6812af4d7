id: RESTORE-04
title: a recovered cluster gives out the versions of lost entries again
source: "Holdfast: fencing tokens went backwards after a recovery"
directed:
  package: ./kv/recovery
  run: TestApplySurvivesCrashes
edits:
  - file: kv/recovery/apply.go
    old: |2-
      c.at.Now), machine.MaxRestoreBase))
    new: |2-
      c.at.Now), m.Newest()))
