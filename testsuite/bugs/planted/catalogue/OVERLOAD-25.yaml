id: OVERLOAD-25
title: writes never pause for a follower that stays behind
origin: own
source: "Holdfast e9417378; REP-24"
oracles: [liveness/load]
load: true
seeds: 300
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Membership.AppendLaggards
    old: '!ms.runningLeader() ||'
    new: 'true ||'
