id: LOCK-12
title: the index of lock queues misses deletions
origin: own
source: "MACH-25: a cache that is not kept up to date"
quick: true
oracles: [locks/wrong-place, locks/wrong-holder, memory/accounting]
edits:
  - package: kv/machine
    func: lockQueues.update
    old: 'if q := x.byPrefix[string(prefix)]; q != nil {'
    new: 'if q := x.byPrefix[string(prefix)]; q != nil && writes[i].version != 0 {'
