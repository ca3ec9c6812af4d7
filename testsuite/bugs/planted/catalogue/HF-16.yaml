id: HF-16
title: a node destroys its replicas on the order of any other node
origin: own
source: Holdfast, found by review
sharded: true
oracles: [placement]
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.receiveResponse
    old: 'if !dir.assigned(placement.MetaGroup, from) {'
    new: 'if from == 0 {'
