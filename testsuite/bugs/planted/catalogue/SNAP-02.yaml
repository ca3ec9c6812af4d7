id: SNAP-02
title: conflicting entries stay in the log after a snapshot
origin: external
source: databendlabs/openraft 674e78aa
oracles: [rules/log-end]
specification:
  class: covered
  rule: State/log
edits:
  - package: raft
    func: raftLog.startAfter
    old: 'if !l.matches(m.Index, m.Term) {'
    new: 'if m.Index > l.last {'
  - package: raft
    func: Raft.Restore
    old: 'held := r.log.matches(m.Index, m.Term)'
    new: 'held := m.Index >= r.log.snapIndex && m.Index <= r.log.last'
