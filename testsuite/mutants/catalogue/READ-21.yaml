id: READ-21
title: the answer to an earlier question confirms later reads
source: "package node, NODE-24"
sharded: true
seeds: 10000
oracles: [read-index, linearizability, serializability, snapshot, locks, counters]
edits:
  - file: kv/node/confirm.go
    old: |2
      		if g == nil || g.replica == nil || g.confirming != x.readRound {
    new: |2
      		if g != nil {
      			x.readRound = g.confirming
      		}
      		if g == nil || g.replica == nil {
