id: REPLACE-05
title: a backup does not say that it lacks a closed keyspace
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/backup
  run: TestBackupsNameTheKeyspacesThatTheyLack
edits:
  - package: kv/keyspace
    func: Set.Loading
    old: 'k.load != 0'
    new: 'false'
