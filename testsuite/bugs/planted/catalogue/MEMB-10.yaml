id: MEMB-10
title: a leader that is removed still counts itself
origin: external
source: "Raft thesis 4.2.2; apache/kafka PR#16079 (KAFKA-16530)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: AdvanceCommitIndex/new-majority
edits:
  - package: raft
    func: Raft.configure
    imports: [github.com/holdfastdb/holdfast/raft/quorum]
    old: 'r.config = c.Quorum()'
    new: |
      r.config = c.Quorum()
      if r.role == Leader && !r.config.Contains(uint64(r.id)) {
      	r.config = quorum.Majority(append(slices.Clone(r.config.Voters()), uint64(r.id))...)
      }
