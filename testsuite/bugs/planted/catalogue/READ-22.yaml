id: READ-22
title: the response to a leadership check also confirms the groups that it leaves out
origin: own
source: "package node, NODE-24"
oracles: [rules/unconfirmed-round]
quick: true
sharded: true
specification:
  class: covered
  rule: GrantReadIndex/confirmations-sent
edits:
  - package: kv/node
    func: leaderChecks.receiveConfirmations
    old: 'p.unresponsiveAt = env.Never'
    new: |
      p.unresponsiveAt = env.Never
      for _, g := range c.groups.all {
      	checks = append(checks, envelope.LeaderCheck{Group: g.id, Term: g.confirming.term, Round: g.confirming.round})
      }
