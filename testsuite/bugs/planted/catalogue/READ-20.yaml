id: READ-20
title: a node confirms a leadership check although it has a newer term
origin: own
source: "package node, NODE-24"
sharded: true
seeds: 10000
oracles: [read-index, linearizability, serializability, snapshot, locks, counters]
specification:
  class: covered
  rule: ConfirmLeader/no-newer-term
edits:
  - package: kv/node
    func: leaderChecks.receiveChecks
    old: 'return r.Raft().Term() > x.Term'
    new: 'return false'
