id: COMM-06
title: the leader counts its own entry before it is durable
origin: external
source: openraft a9f696a9, d-engine#446
quick: true
oracles: [core-invariant, leader-completeness, durability]
specification:
  class: covered
  rule: Acknowledge/entries-durable
edits:
  - package: raft
    func: Raft.matchOf
    old: 'return r.log.durable'
    new: 'return r.log.last'
