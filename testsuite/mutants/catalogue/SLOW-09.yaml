id: SLOW-09
title: a leader never measures its slow links
origin: own
source: "package health, HEALTH-2"
oracles: [liveness/load/majority]
load: true
seeds: 250
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Membership.turn
    old: 'ms.health.SuspectLinks()'
    new: ''
