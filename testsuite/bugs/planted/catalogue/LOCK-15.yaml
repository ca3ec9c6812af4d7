id: LOCK-15
title: a scan that ends at the size limit is taken for the whole lock queue
origin: own
source: "MACH-25: a truncated result that looks complete"
oracles: [locks, memory/accounting]
edits:
  - package: kv/machine
    func: scanLockQueue
    old: 'room < 0) {'
    new: 'room < 0) && len(members) == 0 {'
