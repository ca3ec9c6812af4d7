id: READ-09
title: reads survive the loss of leadership and are granted in the next term as leader
origin: external
source: "rqlite/rqlite 86f47090, PR#1944/#1948, 90045b5c (ready gate)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: GrantReadIndex/is-leader
edits:
  - package: raft
    func: Raft.dropReads
    old: 's := &r.reads'
    new: |
      s := &r.reads
      if r.role == Leader {
      	return
      }
