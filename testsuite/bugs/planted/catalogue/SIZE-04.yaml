id: SIZE-04
title: the leases of a user are not counted after a restart
origin: own
source: "MACH-20"
oracles: [memory/accounting/state-machine, memory/leases-of-user]
edits:
  - package: kv/machine
    func: leaseTable.load
    old: 't.countForUser(l.user, 1)'
    new: ''
