id: SLOW-09
title: a leader never measures its slow links
origin: own
source: "package health, HEALTH-2"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Membership.turn
    old: 'ms.health.SuspectLinks()'
    new: ''
