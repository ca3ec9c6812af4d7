id: REACH-05
title: a departing leader waits forever for a learner that only it cannot reach
origin: own
source: "package placement, PLACE-13"
directed:
  package: ./kv/replica
  run: TestDepartingLeaderGivesWayIfALearnerIsSilent
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: targetPlan.next
    old: '!ready && leaves && p.lacksLearner(ms)'
    new: 'false'
