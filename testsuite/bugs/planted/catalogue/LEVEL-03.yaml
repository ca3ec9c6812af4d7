id: LEVEL-03
title: a node reports that its data is protected from older programs before that is durable
origin: own
source: Holdfast, the guard of data directories against older programs
seeds: 10000
oracles: [state-hash, recovery]
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: acceptLevel.Run
    old: 'j.err = j.levels.gate.Accept(j.level) }'
    new: '}'
