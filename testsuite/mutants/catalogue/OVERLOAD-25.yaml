id: OVERLOAD-25
title: an overloaded leader waits forever for the preferred voter to catch up
origin: own
source: "Holdfast c365d486; REP-24"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Membership.offerLeadership
    old: 'best == 0'
    new: 'false'
