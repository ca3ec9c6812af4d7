id: ELEC-12
title: a granted pre-vote resets the voter's election timeout
origin: external
source: "hashicorp/raft 42d3446 / #609; rabbitmq/ra bbd00102"
quick: true
oracles: [core-invariant/RAFT-19]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.onPreVote
    old: 'term = m.Term'
    new: |
      term = m.Term
      r.resetElectionTimer()
