id: SPACE-18
title: a node refuses its reserve after ZFS has reported a smaller disk
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestANodeStartsWithItsReserveOnADiskThatHasShrunk
edits:
  - package: kv/server
    func: Server.chooseReserve
    old: 'reserve > size/2 && !hasRun'
    new: 'reserve > size/2'
