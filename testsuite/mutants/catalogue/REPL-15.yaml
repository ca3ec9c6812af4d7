id: REPL-15
title: the commit index of a follower decreases
source: "bakwc/PySyncObj#166 (SandTable)"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/follower.go
    old: |2
      	r.commit = max(r.commit, min(leaderCommit, r.following.matched))
    new: |2
      	r.commit = min(leaderCommit, r.following.matched)
