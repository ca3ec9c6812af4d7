id: MEMB-14e
title: a replica counts as removed if a committed configuration lacks it, although it may be newer than that configuration
origin: external
source: "cockroachdb/cockroach#40470, #21146; tikv/tikv#15439"
sharded: true
quick: true
oracles: [placement/member-destroyed, liveness]
edits:
  - package: kv/placement
    func: view.gone
    old: 'raft.ReplicaID(replica).Generation() <= v.settledConfig.generation &&'
    new: ''
