id: LOCK-20
title: the write of a transaction goes to the end of a lock queue, although its version is that of its prepare
origin: own
source: "MACH-25: versions do not always rise in the order of the log"
sharded: true
oracles: [locks/wrong-place, locks/wrong-holder, memory/accounting]
edits:
  - package: kv/machine
    func: lockQueues.apply
    old: 'w.version <= q.last.version {'
    new: 'false {'
