id: REPLACE-06
title: retention deletes a complete backup in favor of one that lacks a keyspace
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/backup
  run: TestBackupsNameTheKeyspacesThatTheyLack
edits:
  - package: kv/backup
    func: Directory.Prune
    old: 'newer.substitutes(f.Header)'
    new: 'newer != nil'
