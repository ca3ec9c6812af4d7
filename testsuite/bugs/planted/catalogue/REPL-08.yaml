id: REPL-08
title: an older response lowers the match index
origin: external
source: "zhebrak/raftos#25; bakwc/PySyncObj#167 (SandTable)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: not-safety
  reason: A match index that is too low only delays commits and repeats entries.
edits:
  - package: raft/progress
    func: Progress.Ack
    old: |
      if index < p.match || (index == p.match && p.state != Probe) {
      	return false
      }
      p.match = max(p.match, index)
    new: |
      if index == p.match && p.state != Probe {
      	return false
      }
      p.match = index
