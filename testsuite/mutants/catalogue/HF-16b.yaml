id: HF-16b
title: a node that is in no record has a replica replaced by a new one
origin: own
source: Holdfast, found by review
directed:
  package: ./kv/node
  run: TestStrangersReplaceNoReplicas
specification:
  class: other-layer
edits:
  - package: kv/node
    func: Node.receiver
    old: 'if n.agent.isStranger(from) {'
    new: 'if from == 0 {'
