id: LIVE-08
title: the commit index is not recomputed when the quorum shrinks
origin: own
source: no system in particular (config change side effect)
directed:
  package: ./raft
  run: TestCommitIsLookedAtAgainWhenTheQuorumShrinks
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.appendConfig
    old: 'r.maybeCommit()'
    new: ''
