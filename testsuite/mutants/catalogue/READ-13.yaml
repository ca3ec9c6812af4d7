id: READ-13
title: the commit index starts at the beginning of the log after a restart
source: "sofastack/sofa-jraft 8cdde763 (#1049, #1092); RedisLabs/raft e2440e4, 340df36"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/raft.go
    old: |2-
      commit: max(restored.Applied, min(hs.Commit, restored.LastIndex)), applied
    new: |2-
      commit: restored.SnapIndex, applied
