id: COMM-10
title: a client that waits for an index gets the result of any entry there
origin: external
source: MIT 6.824 student guide ; databendlabs/openraft 43dd8b6f
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, leases, counters]
specification:
  class: covered
  rule: Respond/own-result
edits:
  - package: kv/replica
    func: Replica.complete
    old: 'case a.index == res.Index && a.term == res.Term:'
    new: 'case a.index == res.Index && a.term <= res.Term:'
  - package: kv/replica
    func: Replica.Turn
    old: |
      if !r.leadsIn(r.appendedTerm) {
      	r.abandonAppended()
      }
    new: ''
