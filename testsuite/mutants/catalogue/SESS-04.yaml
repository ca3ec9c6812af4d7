id: SESS-04
title: duplicates are not detected when a command is applied
origin: own
source: etcd-class; Raft dissertation §6.3
quick: true
oracles: [linearizability, read-index]
edits:
  - package: kv/machine
    func: Machine.runOnce
    old: 'm.savedResult(s, at, res)'
    new: 'm.execute(c, res)'
