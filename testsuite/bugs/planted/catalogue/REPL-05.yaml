id: REPL-05
title: an entry that exists with another term is kept instead of replaced
origin: own
source: Raft paper §5.3, a common mistake
quick: true
oracles: [liveness, log-matching, crash, core-invariant, leader-completeness, recovery, node-failure]
specification:
  class: covered
  rule: MatchEntries/previous-term
edits:
  - package: raft
    func: raftLog.knownPrefix
    old: 'if !l.matches(entries[i].Index, entries[i].Term) {'
    new: 'if entries[i].Index > l.last {'
