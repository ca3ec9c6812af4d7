id: RESTORE-05
title: a saved result gets another version when versions are raised
origin: own
source: "MACH-4: a retry gets the first result"
testbed: in-process
oracles: [recovery/retry]
edits:
  - package: kv/machine
    func: sessionTable.oldestIndex
    old: 'oldest = min(oldest, s.saved[i].index)'
    new: 'oldest = max(oldest, s.saved[i].index)'
