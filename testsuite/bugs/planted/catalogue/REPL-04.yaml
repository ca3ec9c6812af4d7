id: REPL-04
title: entries of a late append that the snapshot covers are appended again at the end
origin: external
source: "willemt/raft PR#118.1 (SandTable WRaft#1); fixed in RedisLabs/raft #148 (7be57f3)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, crash]
specification:
  class: covered
  rule: AppendEntries/was-sent
edits:
  - package: raft
    func: Raft.onAppend
    old: 'm.Entries = m.Entries[skip:]'
    new: |
      m.Entries = append([]Entry(nil), m.Entries...)
      for i := range m.Entries {
      	m.Entries[i].Index = r.log.last + 1 + uint64(i)
      }
