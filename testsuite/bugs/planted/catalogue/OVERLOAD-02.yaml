id: OVERLOAD-02
title: a node starts all writes at once, however slowly they complete
origin: own
source: "package node, NODE-35"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: backlog.admitWrite
    old: 'return b.admit(q)'
    new: 'return true'
