# Nodes reject the newest features at a lower level, so their oracles had nothing to check.
id: LEVEL-07
title: a new cluster stops one feature level below the highest
origin: own
source: "docs/operate/upgrades.md: new clusters start at the highest level"
oracles: [liveness, recovery]
quick: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: initialLevel.lowestSupported
    old: 'level := l.cfg.MaxLevel'
    new: 'level := max(l.cfg.MaxLevel-1, 2)'
  - package: kv/node/control
    func: Upgrader.autoRaise
    old: 'highest := u.cfg.MaxLevel'
    new: 'highest := u.cfg.MaxLevel - 1'
