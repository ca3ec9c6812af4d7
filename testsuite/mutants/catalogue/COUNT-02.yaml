id: COUNT-02
title: of two increments that are applied together, the second one does not see the first
origin: own
source: Holdfast, the writes of one batch
quick: true
oracles: [counters, state-hash]
edits:
  - package: kv/machine
    func: Machine.readAfter
    old: 'now, err := m.read(key)'
    new: 'now, err := m.fetch(nil, key)'
