id: HF-08
title: a node trusts its own replica of the metadata group, which was removed long ago
origin: own
source: Holdfast, seed 133 with partitions
oracles: [rules/reports-to-silent-node]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.report
    old: 'leader != 0 && dir.driverNode == 0 && a.attempts%2 == 0 {'
    new: 'leader != 0 {'
