id: READ-15
title: an installed snapshot replaces the state, but not the rows in the cache
origin: external
source: "facebook/rocksdb#4122"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
specification:
  class: covered
  rule: Apply/deterministic
edits:
  - package: kv/machine
    func: Machine.Install
    old: 'if m.cache != nil {'
    new: |
      next.store.rows = m.store.rows
      if m.cache != nil && m.store.rows == nil {
