id: MEMB-02
title: several membership changes may be uncommitted at a time
origin: external
source: RedisLabs/raft da936a9 (removals were exempt)
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: LeaderAppend/one-change-at-a-time
edits:
  - package: raft
    func: Raft.ProposeChange
    old: 'case !r.committedInTerm() || r.ConfigIndex() > r.commit || r.latest().config.Joint():'
    new: 'case !r.committedInTerm() || r.latest().config.Joint():'
  - package: kv/replica
    func: Membership.Change
    old: |
      if !settled {
      	return false, raft.ErrChangePending
      }
    new: ''
