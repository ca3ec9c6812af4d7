id: LOCK-13
title: the index of a lock queue is built in the order of keys instead of versions
origin: own
source: "MACH-25: only a queue that was evicted, or has a new leader, is built with several keys"
quick: true
oracles: [locks/wrong-place, locks/wrong-holder, memory/accounting]
edits:
  - package: kv/machine
    func: scanLockQueue
    old: 'return cmp.Compare(a.version, b.version)'
    new: 'return 0'
