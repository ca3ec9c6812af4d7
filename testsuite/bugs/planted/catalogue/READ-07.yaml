id: READ-07
title: learners and outgoing members are counted for reads like voters
origin: external
source: "etcd-io/etcd PR#10864 (maintainer comment on the ReadIndex bug); bootjp/elastickv 9adc6b46"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
seeds: 10000
specification:
  class: covered
  rule: GrantReadIndex/is-quorum
edits:
  - package: raft
    func: Raft.confirmReads
    old: 's := &r.reads'
    new: |
      s := &r.reads
      rounds := []uint64{r.leading.round}
      for i := range r.peers {
      	rounds = append(rounds, max(r.peers[i].round, r.peers[i].asked))
      }
      slices.Sort(rounds)
  - package: raft
    func: Raft.confirmReads
    old: 'r.config.CommittedIndex(r.confirmedBy)'
    new: 'rounds[len(rounds)-1-min(len(rounds)-1, len(r.config.Voters())/2)]'
