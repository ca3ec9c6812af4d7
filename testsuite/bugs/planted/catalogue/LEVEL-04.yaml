id: LEVEL-04
title: the metadata group is raised though one of its members has not confirmed that it supports the feature level
origin: own
source: Holdfast, testsuite/testdata/kept/founder-with-an-older-program.json
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability, liveness]
seeds: 10000
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Levels.RaiseGroup
    old: '(r.Group() != placement.MetaGroup || l.metaMembersReady(r, t.Cluster.Level))'
    new: '(r.Group() != placement.MetaGroup || t.Cluster.Level > 0)'
