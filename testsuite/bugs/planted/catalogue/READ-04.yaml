id: READ-04
title: the term of one commit index is checked, but a lower one is used
origin: external
source: "tikv/tikv PR#9239 (#9208), #9351"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: GrantReadIndex/current-term
edits:
  - package: raft
    func: Raft.startReads
    old: 's.index = r.commit'
    new: 's.index = r.applied'
