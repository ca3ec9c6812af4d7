id: COUNT-01
title: a retried increment is applied again
origin: own
source: Holdfast, sessions
oracles: [counters, liveness]
edits:
  - package: kv/machine
    func: sessionTable.runOnce
    old: 'if done {'
    new: 'if done && c.Level() < feature.LevelLeases {'
