id: ELEC-12b
title: a granted pre-vote counts as contact with a leader
origin: external
source: "hashicorp/raft 42d3446 / #609; rabbitmq/ra bbd00102"
quick: true
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.onPreVote
    old: 'term = m.Term'
    new: |
      term = m.Term
      r.election.lastContact = r.now
