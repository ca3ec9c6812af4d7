id: LOCK-19
title: an overwritten key keeps its place in the index of its lock queue
origin: own
source: "MACH-25: a new version moves a key to the end"
oracles: [locks/wrong-place, locks/wrong-holder, memory/accounting]
edits:
  - package: kv/machine
    func: lockQueues.apply
    old: 'q.drop(old)'
    new: 'if w.version != 0 { old.version = w.version; return }; q.drop(old)'
