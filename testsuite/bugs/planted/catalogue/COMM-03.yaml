id: COMM-03
title: the quorum is computed from an unsorted list
origin: external
source: "databendlabs/openraft f076cf6f / #1802"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: AdvanceCommitIndex/new-majority
edits:
  - package: raft/quorum
    func: majorityIndex
    old: 'for at > 0 && desc[at-1] < v {'
    new: 'if at > 0 && desc[at-1] < v {'
