id: SIZE-04
title: the leases of a user are not counted after a restart
source: "MACH-20"
directed:
  package: ./kv/machine
  run: TestNoUserTakesAllLeases
edits:
  - file: kv/machine/lease.go
    old: "\t\t\tm.leases.count(l.user, 1)\n\t\t\tm.leases.overdue"
    new: "\t\t\tm.leases.overdue"
