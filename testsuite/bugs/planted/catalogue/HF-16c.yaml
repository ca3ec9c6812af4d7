id: HF-16c
title: the driver concludes from the report of an unknown node which replicas are gone
origin: own
source: Holdfast, found by review
oracles: [rules/outsider-leads]
quick: true
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.receiveReport
    old: 'if a.dir.IsUnknown(from) || a.dir.IsRemoved(from) {'
    new: 'if a.dir.IsRemoved(from) {'
