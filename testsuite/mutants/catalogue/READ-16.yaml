id: READ-16
title: what a follower writes stays in its cache as it was, until it leads again
origin: external
source: "facebook/rocksdb#4122"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - package: kv/machine
    func: Machine.updateRows
    old: |
      } else {
      	m.rows.Delete(w.key)
    new: |
      } else if w.version == 0 {
      	m.rows.Delete(w.key)
