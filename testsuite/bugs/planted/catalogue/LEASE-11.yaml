id: LEASE-11
title: a replica votes during a read lease because the leader's process seems to have exited
origin: own
source: no system in particular
seeds: 10000
oracles: [leadership, read-index, linearizability]
specification:
  class: outside
  reason: The specification has no time, so it notices an invalid lease only if a read uses it after the next election.
edits:
  - package: raft
    func: Raft.leaderActive
    old: 'if !r.cfg.CheckQuorum || r.leader == 0 || r.leaderGone() {'
    new: |
      if r.leaderGone() {
      	return false
      }
      if !r.cfg.CheckQuorum || r.leader == 0 {
