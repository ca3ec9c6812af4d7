id: SLOW-14
title: a node with slow links is offered the leadership again and again
origin: own
source: "package health, HEALTH-3"
oracles: [liveness/load]
load: true
sharded: true
seeds: 1500
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Membership.timeVotes
    old: 'ms.health.SuspectLinks()'
    new: ''
