id: LEASE-05
title: voters stop honoring the leader's read lease once they learn of a newer term
origin: external
source: "logcabin 4f74c25 (#56); vesoft-inc/nebula#5351"
quick: true
oracles: [rules/vote-despite-leader]
specification:
  class: outside
  reason: The specification has no time, so it notices an invalid lease only if a read uses it after the next election.
edits:
  - package: raft
    func: Raft.leaderActive
    old: 'return r.mayBackLease()'
    new: 'return false'
