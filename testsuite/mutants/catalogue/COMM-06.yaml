id: COMM-06
title: the leader counts its own entry before its disk has it
source: openraft a9f696a9, d-engine#446
oracles: [core-invariant, leader-completeness, state-machine-safety, durability]
edits:
  - file: raft/commit.go
    old: |2
      		return r.log.durable
    new: |2
      		return r.log.last
