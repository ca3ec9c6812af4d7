id: SPACE-09
title: a node shortens its log only once it rejects writes, so resumed writes stop again
origin: own
source: "Holdfast e9417378; HEALTH-5"
directed:
  package: ./kv/server
  run: TestANodeNearItsReserveShortensItsLog
edits:
  - package: kv/health
    func: Space.Tight
    old: '|| s.free < s.resumeAt()'
    new: ''
