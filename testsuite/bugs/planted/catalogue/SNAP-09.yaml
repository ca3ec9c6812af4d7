id: SNAP-09
title: a snapshot carries the newest configuration of the log, though it is not committed
origin: external
source: "canonical/raft#250, #323, PR#329/#354"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: State/configuration
edits:
  - package: raft
    func: Raft.MarkAt
    old: 'data := r.configAt(index).data'
    new: 'data := r.latest().data'
