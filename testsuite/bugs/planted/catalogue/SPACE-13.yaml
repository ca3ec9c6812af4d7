id: SPACE-13
title: leaders keep their logs for a full node
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestOneFullDiskIsOneFailedNode
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Compactor.followerPin
    old: '|| c.withdraws(p.ID)'
    new: ''
