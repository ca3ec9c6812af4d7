id: REPLACE-09
title: a restore begins although the disks have no room for it
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/backup
  run: TestFailedReplacementsKeepTheKeyspace
edits:
  - package: cmd/holdfast/internal/keyspaces
    func: lackingRoom
    old: 'room < size'
    new: 'false'
