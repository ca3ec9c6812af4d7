# Nodes reject the newest features at a lower level, so their oracles had nothing to check.
id: LEVEL-07
title: a new cluster stops one feature level below the highest
origin: own
source: "docs/operations.md: new clusters start at the highest level"
oracles: [liveness, recovery]
quick: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Upgrader.bootstrap
    old: 'u.raiseCluster(u.cfg.MaxLevel, nil)'
    new: 'u.raiseCluster(u.cfg.MaxLevel-1, nil)'
  - package: kv/node/control
    func: Upgrader.autoRaise
    old: 'highest := u.cfg.MaxLevel'
    new: 'highest := u.cfg.MaxLevel - 1'
