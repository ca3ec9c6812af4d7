id: READ-20
title: a node confirms the reads of a leader although it has a newer term
source: "package node, NODE-24"
sharded: true
quick: true
seeds: 3000
oracles: [read-index, linearizability, serializability, snapshot, locks, counters]
edits:
  - file: kv/node/confirm.go
    old: |2
      		return r.Raft().Term() > x.term
    new: |2
      		return false
