id: ELEC-08
title: the up-to-date check compares only the length of the logs
source: MIT 6.824 student guide
oracles: [leader-completeness, crash, state-machine-safety, liveness/no-progress-after-healing]
edits:
  - file: raft/log.go
    old: |2
      	if term != l.lastTerm() {
      		return term > l.lastTerm()
      	}
      	return index >= l.last
    new: |2
      	return index >= l.last
