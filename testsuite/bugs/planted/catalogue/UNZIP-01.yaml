id: UNZIP-01
title: a snapshot in a zip archive is rejected
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cli
  run: TestZippedSnapshotsAreImported
edits:
  - package: cmd/holdfast/internal/dump
    func: openKeyspaceInput
    old: 'string(head) == zipMagic'
    new: 'len(head) < 0'
