id: MEMB-01
title: a leader that has committed nothing in its term changes one voter at a time, without a joint phase
origin: own
source: Ongaro raft-dev 2015
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: LeaderAppend/committed-in-term
edits:
  - package: raft
    func: Raft.ProposeChange
    old: 'case !r.committedInTerm() || r.ConfigIndex() > r.commit || r.latest().config.Joint():'
    new: 'case r.ConfigIndex() > r.commit || r.latest().config.Joint():'
  - package: raft/confchange
    func: Config.Apply
    old: 'next.enterJoint(c)'
    new: |
      for i := range next.Members {
      	next.Members[i].Outgoing = false
      }
      next.Members = slices.DeleteFunc(next.Members, func(m Member) bool { return !m.Voter && !m.Learner })
