id: REPL-18
title: entries after a gap are appended
origin: external
source: MIT 6.824 student guide; rabbitmq/ra f68c255a (gaps silently accepted after WAL crash)
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, crash]
specification:
  class: covered
  rule: MatchEntries/previous-index
edits:
  - package: raft
    func: Raft.onAppend
    old: '} else if !r.log.matches(m.LogIndex, m.LogTerm) {'
    new: '} else if m.LogIndex <= r.log.last && !r.log.matches(m.LogIndex, m.LogTerm) {'
