id: QUIE-04
title: groups of a silent node stay quiescent
origin: own
source: no system in particular
sharded: true
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: kv/node
    func: liveness.turn
    old: 'l.wake(now, p)'
    new: ''
