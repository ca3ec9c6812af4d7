id: ELEC-13
title: late pre-vote responses count as votes
origin: external
source: "databendlabs/openraft 511f33c7 (PR#1839); the variant is inferred"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: BecomeLeader/votes-sent
edits:
  - package: raft
    func: Raft.dispatch
    old: 'handlers[r.role][m.Type](r, m)'
    new: |
      if r.role == Candidate && m.Type == MsgPreVoteResp {
      	r.onVoteResp(m)
      	return
      }
      handlers[r.role][m.Type](r, m)
