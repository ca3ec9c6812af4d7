id: ELEC-07
title: a longer log always wins, whatever its last term
origin: external
source: "hashicorp/raft 441bd09 (issue #94)"
seeds: 50000
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: raftLog.upToDate
    old: |
      if term != l.lastTerm() {
      	return term > l.lastTerm()
      }
      return index >= l.last
    new: 'return term >= l.lastTerm() && index >= l.last'
