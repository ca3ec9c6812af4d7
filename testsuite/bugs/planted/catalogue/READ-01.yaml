id: READ-01
title: the leader serves reads without confirming its leadership
origin: external
source: "consul#54, Xline#870"
seeds: 20000
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: GrantReadIndex/is-quorum
edits:
  - package: raft
    func: Raft.confirmReads
    old: 'if len(s.confirming)+len(s.confirmingRemote) == 0 || r.config.CommittedIndex(r.confirmedBy) < s.round {'
    new: 'if len(s.confirming)+len(s.confirmingRemote) == 0 {'
