id: PERM-17
title: each call of a restricted user reads its leases first
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestLeasesOfARestrictedUserTakeNoLonger
edits:
  - package: kv/etcd
    func: call.writeWithLeases
    old: 'c.cfg.Level() < feature.LevelPermissions'
    new: 'c.cfg.Level() <= feature.LevelPermissions'
