id: COUNT-02
title: an increment does not see an earlier increment in the same batch of entries
origin: own
source: Holdfast, the writes of one batch
oracles: [counters, state-hash]
edits:
  - package: kv/machine
    func: executor.readAfter
    old: 'x.store.read(key)'
    new: 'x.store.fetch(nil, key)'
