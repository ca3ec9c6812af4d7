id: READ-21
title: the answer to an earlier question confirms later reads
origin: own
source: "package node, NODE-24"
sharded: true
seeds: 50000
oracles: [read-index, linearizability, serializability, snapshot, locks, counters]
specification:
  class: covered
  rule: GrantReadIndex/confirmations-sent
edits:
  - package: kv/node
    func: readRounds.deliverAnswer
    old: 'if g == nil || g.replica == nil || g.confirming != x.readRound {'
    new: |
      if g != nil {
      	x.readRound = g.confirming
      }
      if g == nil || g.replica == nil {
