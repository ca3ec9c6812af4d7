id: READ-06
title: a read is granted after a single response to its round
source: "RedisLabs/raft 59770f6 / #34"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
seeds: 10000
edits:
  - file: raft/read.go
    old: |2
      r.config.CommittedIndex(r.confirmedBy) < s.round {
    new: |2
      r.newestEcho() < s.round {
  - file: raft/read.go
    old: |2-
      // roundOf returns
    new: |2-
      func (r *Raft) newestEcho() uint64 {
      	n := uint64(0)
      	if len(r.peers) == 0 {
      		n = r.leading.round
      	}
      	for i := range r.peers {
      		n = max(n, r.peers[i].round, r.peers[i].asked)
      	}
      	return n
      }

      // roundOf returns
