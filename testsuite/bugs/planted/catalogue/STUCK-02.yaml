id: STUCK-02
title: a leader that commits nothing counts as healthy
origin: own
source: "Holdfast 18c535b9"
testbed: in-process
oracles: [honesty]
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Replica.Stuck
    old: 'r.waitedTooLong(now)'
    new: 'false'
