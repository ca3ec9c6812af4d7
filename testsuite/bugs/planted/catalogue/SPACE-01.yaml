id: SPACE-01
title: the retry of an applied write is rejected because the disk has filled up since
origin: own
source: Holdfast, planted with the disk reserve
directed:
  package: ./kv/server
  run: TestARetryGetsItsResultOnAFullDisk
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: spaceCheck.ReadDone
    old: 'if c.repeated {'
    new: 'if false {'
