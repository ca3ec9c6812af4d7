id: READ-04
title: the term of one commit index is checked, but a lower one is used
source: "tikv/tikv PR#9239 (#9208), #9351"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/read.go
    old: |2
      	s.index = r.commit
    new: |2
      	s.index = r.applied
