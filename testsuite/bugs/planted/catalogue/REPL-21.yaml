id: REPL-21
title: a late rejection lowers the next index below the match index
origin: external
source: "databendlabs/openraft fbbf37b1; willemt/raft PR#118.7, PySyncObj#167-1 (next<=match)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: not-safety
  reason: A match index that is too low only delays commits and repeats entries.
edits:
  - package: raft/progress
    func: Progress.Refuse
    old: |
      if prev <= p.match || prev >= p.next || p.state == Snapshot {
      	return false
      }
      if p.state == Probe && prev != p.next-1 {
      	return false
      }
    new: |
      if p.state == Snapshot {
      	return false
      }
      p.match = min(p.match, hint)
