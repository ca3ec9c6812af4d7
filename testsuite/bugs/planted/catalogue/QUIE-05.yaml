id: QUIE-05
title: a node that restarted within an election timeout counts as quiescent
origin: own
source: no system in particular
oracles: [rules/quiescent-despite-restart]
sharded: true
specification:
  class: not-safety
edits:
  - package: kv/node
    func: liveness.receive
    old: 'l.wake(now, p)'
    new: ''
