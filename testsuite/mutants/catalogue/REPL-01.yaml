id: REPL-01
title: an append without entries skips the consistency check
source: "MIT 6.824 student guide (check 2 ); related camunda/camunda PR#30354"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/follower.go
    old: |2
      	} else if !r.log.matches(m.LogIndex, m.LogTerm) {
    new: |2
      	} else if len(m.Entries) > 0 && !r.log.matches(m.LogIndex, m.LogTerm) {
