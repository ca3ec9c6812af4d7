id: MEMB-14b
title: a destroyed replica leaves no tombstone
origin: external
source: "cockroachdb/cockroach#40470, #21146; tikv/tikv#15439"
sharded: true
quick: true
oracles: [placement/zombie, core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness]
specification:
  class: covered
  reason: The destroyed replica returns with its term, vote and log, which is an ordinary restart to Raft.
edits:
  - package: kv/node
    func: lifecycle.continueDestroy
    old: 'l.commit.addTombstone(g.id, g.pendingDestroy)'
    new: ''
