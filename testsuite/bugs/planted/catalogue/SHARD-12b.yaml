id: SHARD-12b
title: a node creates an initial replica whenever it has none, instead of only once
origin: external
source: "cockroachdb/cockroach PR#20939"
sharded: true
quick: true
oracles: [crash/wal, placement/zombie]
specification:
  class: covered
  reason: The log panics on the first record of the second replica with that ID, before the replica starts.
edits:
  - package: kv/node
    func: lifecycle.CreateInitial
    old: 'if g.newest != 0 || g.starting != 0 {'
    new: 'if g.replica != nil || g.starting != 0 {'
