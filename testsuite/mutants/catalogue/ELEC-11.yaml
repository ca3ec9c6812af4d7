id: ELEC-11
title: the last voter that remains leads by default, without a new term
source: "RedisLabs/raft 004c63e / PR#11"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/follower.go
    old: |2
      	if r.pushConfigs(entries) || changed {
      		r.configure()
      	}
    new: |2
      	if r.pushConfigs(entries) || changed {
      		r.configure()
      		if r.config.IsSole(uint64(r.id)) && r.role == Follower {
      			r.becomeLeader()
      		}
      	}
