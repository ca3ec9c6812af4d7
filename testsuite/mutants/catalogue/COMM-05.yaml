id: COMM-05
title: learners count in quorums of commits, votes and reads
source: "KAFKA-16530 (apache/kafka PR#16079: high watermark must follow the voter set)"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/confchange/config.go
    old: |2
      	return quorum.Joint(c.ids(func(m Member) bool { return m.Voter }), c.ids(func(m Member) bool { return m.Outgoing }))
    new: |2
      	return quorum.Joint(c.ids(func(m Member) bool { return m.Voter || m.Learner }), c.ids(func(m Member) bool { return m.Outgoing }))
