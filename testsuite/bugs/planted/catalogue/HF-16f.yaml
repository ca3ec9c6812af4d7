id: HF-16f
title: the messages of a removed node are accepted
origin: own
source: Holdfast, found by review
oracles: [rules/removed-node-has-effect]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Directory.Accepts
    old: 'return kind == envelope.KindReport || kind == envelope.KindReadiness'
    new: 'return true'
