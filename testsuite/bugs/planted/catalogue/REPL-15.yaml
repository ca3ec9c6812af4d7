id: REPL-15
title: the commit index of a follower decreases
origin: external
source: "bakwc/PySyncObj#166 (SandTable)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: not-safety
  reason: A commit index that is too low claims less than is true. In the Raft paper it is volatile.
edits:
  - package: raft
    func: Raft.advanceCommit
    old: '> r.commit'
    new: '!= r.commit'
