id: HF-15
title: a node accepts the data directory of another node
origin: own
source: Holdfast, a likely operator mistake
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
seeds: 10000
edits:
  - package: kv/datadir
    func: Identity.refusal
    old: 'case found.Node != id.Node:'
    new: 'case found.Node != id.Node && level > known:'
