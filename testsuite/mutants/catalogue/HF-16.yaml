id: HF-16
title: a node destroys its replicas when any other node tells it to
origin: own
source: Holdfast, found by review
sharded: true
quick: true
oracles: [placement]
specification:
  class: other-layer
edits:
  - package: kv/node
    func: agent.applyResponse
    old: 'if !a.holdsMetadata(from) {'
    new: 'if from == 0 {'
