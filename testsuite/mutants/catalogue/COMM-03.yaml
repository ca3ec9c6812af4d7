id: COMM-03
title: the quorum is computed from an unsorted list
source: "databendlabs/openraft f076cf6f / #1802"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/quorum/quorum.go
    old: |2
      		for at > 0 && desc[at-1] < v {
    new: |2
      		if at > 0 && desc[at-1] < v {
