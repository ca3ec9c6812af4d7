id: HF-45
title: a node does not warn that --partitions has no effect if it comes from the environment or the file
origin: own
source: Holdfast, found by the test of all settings
directed:
  package: ./cmd/holdfast/internal/serve
  run: TestEverySettingReachesTheServer
edits:
  - package: cmd/holdfast/internal/config
    func: Given
    old: 'return set || f.Changed'
    new: 'return set && f.Changed || f.Changed'
