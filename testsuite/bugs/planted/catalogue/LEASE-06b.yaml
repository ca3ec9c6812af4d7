id: LEASE-06b
title: in a joint configuration one half is enough for a read lease, a read and a commit
origin: external
source: bootjp/elastickv 9adc6b46, 50d3aa45, 2b86cdc5
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: AdvanceCommitIndex/new-majority
edits:
  - package: raft/quorum
    func: Config.CommittedIndex
    old: 'index = min(index, majorityIndex(c.outgoing, reached))'
    new: 'index = max(index, majorityIndex(c.outgoing, reached))'
