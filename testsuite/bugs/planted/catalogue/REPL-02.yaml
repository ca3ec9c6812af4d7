id: REPL-02
title: a follower truncates after prevLogIndex on every append, so a late append deletes acknowledged entries
origin: external
source: raftos#26, hashicorp/raft 0f31a01
quick: true
oracles: [recovery, core-invariant, crash, durability]
specification:
  class: covered
  rule: AppendEntries/truncates-only-conflicts
edits:
  - package: raft
    func: Raft.merge
    old: 'entries = entries[r.log.knownPrefix(entries):]'
    new: |
      if len(entries) == 0 || entries[0].Index <= r.commit {
      	entries = entries[r.log.knownPrefix(entries):]
      }
