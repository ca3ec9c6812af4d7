id: MEMB-03
title: a configuration comes into effect when it is committed, not when it is appended
origin: external
source: "etcd-io/etcd#11284 (hicqu's two-leader example), #2397, #7625; tbg in cockroach PR#36098"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: AdvanceCommitIndex/new-majority
edits:
  - package: raft
    func: Raft.configure
    old: 'c := r.latest().config'
    new: 'c := r.configAt(r.commit).config'
  - package: raft
    func: Raft.maybeCommit
    old: 'r.commit = index'
    new: |
      r.commit = index
      r.configure()
  - package: raft
    func: Raft.advanceCommit
    old: 'r.observeLearn(leaderCommit)'
    new: |
      r.observeLearn(leaderCommit)
      r.configure()
