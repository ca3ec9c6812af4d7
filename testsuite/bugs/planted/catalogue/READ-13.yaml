id: READ-13
title: the commit index starts at the beginning of the log after a restart
origin: external
source: "sofastack/sofa-jraft 8cdde763 (#1049, #1092); RedisLabs/raft e2440e4, 340df36"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: not-safety
  reason: A commit index that is too low claims less than is true. In the Raft paper it is volatile.
edits:
  - package: raft
    func: New
    old: 'commit: max(restored.Applied, min(hs.Commit, restored.LastIndex)), applied'
    new: 'commit: restored.SnapIndex, applied'
