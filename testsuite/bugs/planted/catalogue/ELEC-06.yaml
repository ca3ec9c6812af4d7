id: ELEC-06
title: a duplicated vote counts twice
origin: external
source: akka-raft#45, coyote-samples#8 (votes++ instead of votes[from])
seeds: 20000
oracles: [election-safety, leadership, core-invariant, crash, leader-completeness, log-matching, linearizability, read-index]
specification:
  class: covered
  rule: BecomeLeader/votes-sent
edits:
  - package: raft
    func: Raft.onVoteResp
    old: 'r.peer(m.From).vote = quorum.Granted'
    new: |
      p := r.peer(m.From)
      for i := range r.peers {
      	if p.vote == quorum.Granted && r.peers[i].voter {
      		p = &r.peers[i]
      	}
      }
      p.vote = quorum.Granted
