id: HF-16b
title: a node that is not in the table can have a replica replaced by a new one
origin: own
source: Holdfast, found by review
oracles: [rules/unauthorized-replica-change]
quick: true
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node
    func: lifecycle.recipient
    old: 'if l.isUnknown(from) {'
    new: 'if from == 0 {'
