id: COUNT-01
title: an increment that is sent again adds again
origin: own
source: Holdfast, sessions
oracles: [counters, liveness]
quick: true
edits:
  - package: kv/machine
    func: Machine.runOnce
    old: 'if done {'
    new: 'if done && c.Level() < feature.LevelLeases {'
