id: HF-10
title: a node that lost its disk does not ask the metadata group to rejoin it
origin: own
source: Holdfast, seeds 30 and 56 with partitions
sharded: true
quick: true
oracles: [liveness, core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: other-layer
edits:
  - package: kv/node
    func: Node.Rejoining
    old: 'return !n.agent.recorded() || n.agent.inMetaGroup() && !n.isMember(placement.MetaGroup)'
    new: 'return !n.agent.recorded()'
