id: COMM-10
title: a client that waits for an index gets the result of any entry there
source: MIT 6.824 student guide ; databendlabs/openraft 43dd8b6f
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, leases, counters]
edits:
  - file: kv/replica/apply.go
    old: |2
      		case a.index == res.Index && a.term == res.Term:
    new: |2
      		case a.index == res.Index && a.term <= res.Term:
  - file: kv/replica/replica.go
    old: |2
      	if r.raft.Role() != raft.Leader || r.raft.Term() != r.ledTerm {
      		r.abandonAppended()
      	}
      	r.updateSendings(&out)
    new: |2
      	r.updateSendings(&out)
