id: WATCH-10
title: a watch gets every write of a batch that writes one key twice
origin: own
source: Holdfast
oracles: [watch]
edits:
  - package: kv/machine
    func: lastOfEachKey
    old: 'if len(changes) < 2 {'
    new: 'if len(changes) >= 0 {'
