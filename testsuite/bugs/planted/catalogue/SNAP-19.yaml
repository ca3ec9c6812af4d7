id: SNAP-19
title: the log is compacted up to the commit index instead of the applied index
origin: external
source: tikv/raft-rs a76fb6e (applied upper bound)
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: outside
  reason: The specification has neither compaction nor the durability of the state machine.
edits:
  - package: kv/replica
    func: Compactor.compactLog
    old: 'c.raft.Compact(min(index, c.raft.Applied()))'
    new: 'c.raft.Compact(c.raft.Commit())'
  - package: raft
    func: Raft.Compact
    old: 'if index > r.applied {'
    new: 'if index > r.commit {'
