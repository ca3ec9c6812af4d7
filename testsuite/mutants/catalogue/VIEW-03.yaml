id: VIEW-03
title: a leader keeps its state for a snapshot before all entries of its log are applied
origin: own
source: "the gate of kv/replica: entries before the gate closed may be committed later"
quick: true
oracles: [snapshot]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Replica.takeView
    old: 'r.gate.view == nil || index < r.gate.last ||'
    new: 'r.gate.view == nil ||'
