id: HF-10
title: a node that lost its disk does not ask to rejoin the metadata group
origin: own
source: Holdfast, seeds 30 and 56 with partitions
sharded: true
quick: true
oracles: [liveness, core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Rejoiner.Rejoining
    old: 'return !j.dir.recorded() || j.dir.assigned(placement.MetaGroup, j.cfg.ID) && !j.isMember(placement.MetaGroup)'
    new: 'return !j.dir.recorded()'
