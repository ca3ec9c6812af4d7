id: READ-16
title: a follower does not invalidate the cached rows that it overwrites, and serves them when it leads again
origin: external
source: "facebook/rocksdb#4122"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Apply/plain-map-result
edits:
  - package: kv/machine
    func: store.updateRows
    old: |
      } else {
      	s.rows.Delete(w.key)
    new: |
      } else if w.version == 0 {
      	s.rows.Delete(w.key)
