id: READ-04b
title: the read index sent to followers is the commit index that was last handed to the disk
origin: external
source: "tikv/tikv PR#9239 (#9208), #9351"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: GrantReadIndex/includes-commits
edits:
  - package: raft
    func: Raft.grantRemote
    old: 'LogIndex: index,'
    new: 'LogIndex: max(1, r.durableState.Commit),'
