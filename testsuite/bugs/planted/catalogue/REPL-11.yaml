id: REPL-11
title: a new leader assumes that all followers have its log
origin: external
source: "async-raft/async-raft#113"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness, node-failure, crash]
specification:
  class: covered
  reason: The assumed entries are from earlier terms or held by learners, so they commit nothing and the group only stalls.
edits:
  - package: raft/progress
    func: New
    old: 'return Progress{limits: limits, next: next}'
    new: 'return Progress{limits: limits, next: next, match: next - 1}'
