id: SAVE-08
title: a watch from the revision of an imported dump skips the deletions of that revision
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cli
  run: TestOperatorsImportListAndDropKeyspaces
edits:
  - package: cmd/holdfast/internal/dump
    func: afterUnknownDeletions
    old: 'revision + 1'
    new: 'revision'
