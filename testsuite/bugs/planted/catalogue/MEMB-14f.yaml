id: MEMB-14f
title: a replica counts as removed because of an uncommitted configuration
origin: external
source: "cockroachdb/cockroach#40470, #21146; tikv/tikv#15439"
quick: true
oracles: [placement/member-destroyed, placement/zombie, liveness]
sharded: true
edits:
  - package: kv/placement
    func: view.update
    old: 'if x.Settled {'
    new: 'if x.Leader {'
