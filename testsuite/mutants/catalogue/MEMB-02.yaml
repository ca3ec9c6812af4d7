id: MEMB-02
title: several changes of the members may be uncommitted at a time
source: RedisLabs/raft da936a9 (removals were exempt)
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
edits:
  - file: raft/membership.go
    old: |2
      	case !r.committedInTerm() || r.ConfigIndex() > r.commit || r.latest().config.Joint():
    new: |2
      	case !r.committedInTerm() || r.latest().config.Joint():
  - file: kv/replica/change.go
    old: |2
      	if !settled {
      		return false, raft.ErrChangePending
      	}
    new: ""
