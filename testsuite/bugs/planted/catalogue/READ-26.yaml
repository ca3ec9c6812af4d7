id: READ-26
title: a follower's request is granted without a round, although the two are no quorum
origin: own
source: "package raft, RAFT-10"
oracles: [core-invariant, read-index, linearizability]
seeds: 10000
specification:
  class: covered
  rule: GrantReadIndex/is-quorum
edits:
  - package: raft
    func: Raft.onReadIndex
    old: '&& r.quorumWithOnly(a.from)'
    new: ''
