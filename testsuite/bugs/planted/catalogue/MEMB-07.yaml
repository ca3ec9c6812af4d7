id: MEMB-07
title: in the joint phase one majority of all voters is enough
origin: external
source: "microsoft/CCF#3948, PR#4018, #5929 (votes of foreign nodes tallied)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: AdvanceCommitIndex/new-majority
edits:
  - package: raft/confchange
    func: Config.Quorum
    old: 'return quorum.Joint(c.ids(func(m Member) bool { return m.Voter }), c.ids(func(m Member) bool { return m.Outgoing }))'
    new: 'return quorum.Majority(c.ids(func(m Member) bool { return m.Voter || m.Outgoing })...)'
