id: READ-07
title: learners and outgoing members are counted for reads like voters
source: "etcd-io/etcd PR#10864 (maintainer comment on the ReadIndex bug); bootjp/elastickv 9adc6b46"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
seeds: 10000
edits:
  - file: raft/read.go
    old: |2
      r.config.CommittedIndex(r.confirmedBy) < s.round {
    new: |2
      r.echoesOfAll() < s.round {
  - file: raft/read.go
    old: |2-
      // roundOf returns
    new: |2-
      func (r *Raft) echoesOfAll() uint64 {
      	rounds := []uint64{r.leading.round}
      	for i := range r.peers {
      		rounds = append(rounds, max(r.peers[i].round, r.peers[i].asked))
      	}
      	slices.Sort(rounds)
      	return rounds[len(rounds)-1-min(len(rounds)-1, len(r.config.Voters())/2)]
      }

      // roundOf returns
