id: LEVEL-03
title: a node says that it keeps its data from older programs before that is durable
origin: own
source: Holdfast, the guard of data directories against older programs
seeds: 10000
oracles: [state-hash, recovery]
specification:
  class: other-layer
edits:
  - package: kv/node
    func: acceptLevel.Run
    old: 'j.err = j.node.deps.Gate.Accept(j.level) }'
    new: '}'
