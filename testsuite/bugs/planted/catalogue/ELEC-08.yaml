id: ELEC-08
title: the up-to-date check compares only the length of the logs
origin: own
source: MIT 6.824 student guide
seeds: 50000
oracles: [leader-completeness, crash, liveness/no-progress-after-healing]
specification:
  class: covered
  rule: GrantVote/log-up-to-date
edits:
  - package: raft
    func: raftLog.upToDate
    old: |
      if term != l.lastTerm() {
      	return term > l.lastTerm()
      }
    new: ''
