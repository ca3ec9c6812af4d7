id: MOVE-04
title: each election counts as progress, so a drain that is stuck never times out
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/cluster
  run: TestElectionsAreNoProgress
edits:
  - package: cmd/holdfast/internal/cluster
    func: stall.note
    old: 'state != "" && state != p.seen'
    new: 'state != p.seen'
