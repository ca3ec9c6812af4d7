id: COMM-05
title: learners count in quorums of commits, votes and reads
origin: external
source: "KAFKA-16530 (apache/kafka PR#16079: high watermark must follow the voter set)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: AdvanceCommitIndex/new-majority
edits:
  - package: raft/confchange
    func: Config.Quorum
    old: 'return quorum.Joint(c.ids(func(m Member) bool { return m.Voter }), c.ids(func(m Member) bool { return m.Outgoing }))'
    new: 'return quorum.Joint(c.ids(func(m Member) bool { return m.Voter || m.Learner }), c.ids(func(m Member) bool { return m.Outgoing }))'
