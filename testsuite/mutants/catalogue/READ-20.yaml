id: READ-20
title: a node confirms the reads of a leader although it has a newer term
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
    func: readRounds.deliverQuestion
    old: 'return r.Raft().Term() > x.term'
    new: 'return false'
