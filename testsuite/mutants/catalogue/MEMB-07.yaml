id: MEMB-07
title: in the joint phase one majority of all voters is enough
source: "microsoft/CCF#3948, PR#4018, #5929 (votes of foreign nodes tallied)"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/confchange/config.go
    old: |2
      	return quorum.Joint(c.ids(func(m Member) bool { return m.Voter }), c.ids(func(m Member) bool { return m.Outgoing }))
    new: |2
      	return quorum.Majority(c.ids(func(m Member) bool { return m.Voter || m.Outgoing })...)
