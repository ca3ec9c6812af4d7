id: SESS-04
title: duplicates are not detected when a command is applied
origin: own
source: etcd-class; Raft dissertation §6.3
quick: true
oracles: [linearizability, read-index]
specification:
  class: covered
  rule: Apply/first-execution
edits:
  - package: kv/machine
    func: sessionTable.runOnce
    old: 't.loadResult(s, at, res)'
    new: 'runner.execute(c, res)'
