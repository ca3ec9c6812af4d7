id: REPL-01
title: an append without entries skips the consistency check
origin: external
source: "MIT 6.824 student guide (check 2); related camunda/camunda PR#30354"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: MatchEntries/previous-index
edits:
  - package: raft
    func: Raft.onAppend
    old: '} else if !r.log.matches(m.LogIndex, m.LogTerm) {'
    new: '} else if len(m.Entries) > 0 && !r.log.matches(m.LogIndex, m.LogTerm) {'
