id: HF-07
title: replicas are created when a table arrives, but not when a node starts with it
origin: own
source: Holdfast, seed 5699 with partitions
oracles: [rules/initial-replica-missing]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node
    func: New
    old: 'n.control.Agent.CreateInitialReplicas()'
    new: ''
