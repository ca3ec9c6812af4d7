id: REPL-01b
title: the consistency check compares the index of the previous entry, but not its term
origin: own
source: "Raft paper, Figure 2, rule 2 of AppendEntries"
quick: true
oracles: [core-invariant, log-matching, leader-completeness, state-hash, linearizability]
specification:
  class: covered
  rule: AppendEntries/previous-term
edits:
  - package: raft
    func: Raft.onAppend
    old: '} else if !r.log.matches(m.LogIndex, m.LogTerm) {'
    new: '} else if m.LogIndex > r.log.last {'
