id: LIVE-08
title: the commit index is not recomputed when the quorum shrinks
origin: own
source: no system in particular (config change side effect)
oracles: [rules/commit-lags]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.appendConfig
    old: 'r.maybeCommit()'
    new: ''
