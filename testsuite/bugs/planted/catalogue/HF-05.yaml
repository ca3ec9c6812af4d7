id: HF-05
title: nothing is written to the log any more after segments were deleted
origin: own
source: Holdfast, seed 40686 with partitions
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
seeds: 10000
specification:
  class: not-safety
edits:
  - package: kv/node
    func: prune.Done
    old: 'p.writing = false'
    new: ''
