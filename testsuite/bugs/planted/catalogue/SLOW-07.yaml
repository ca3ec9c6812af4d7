id: SLOW-07
title: a slow node keeps its leaderships
origin: own
source: "package health, HEALTH-2"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Membership.offerLeadership
    old: 'ms.outpaced(config)'
    new: 'false'
