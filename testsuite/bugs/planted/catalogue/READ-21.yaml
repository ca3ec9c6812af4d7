id: READ-21
title: the response to an earlier leadership check confirms later reads
origin: own
source: "package node, NODE-24"
sharded: true
oracles: [specification/GrantReadIndex/confirmations-sent]
specification:
  class: covered
  rule: GrantReadIndex/confirmations-sent
edits:
  - package: kv/node
    func: leaderChecks.receiveConfirmations
    old: 'if g == nil || g.replica == nil || g.confirming != (readRound{x.Term, x.Round}) {'
    new: |
      if g != nil {
      	x.Term, x.Round = g.confirming.term, g.confirming.round
      }
      if g == nil || g.replica == nil {
