id: SIZE-04
title: the leases of a user are not counted after a restart
origin: own
source: "MACH-20"
directed:
  package: ./kv/machine
  run: TestNoUserTakesAllLeases
edits:
  - package: kv/machine
    func: leaseTable.load
    old: 't.countForUser(l.user, 1)'
    new: ''
