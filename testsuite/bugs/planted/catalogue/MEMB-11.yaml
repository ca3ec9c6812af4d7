id: MEMB-11
title: a new replica of a node continues with the state of the previous one
origin: external
source: "databendlabs/openraft PR#2002; cockroachdb/cockroach#756; RedisLabs/redisraft#2"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, node-failure]
edits:
  - package: kv/machine
    func: claimState
    old: 'if existing.owner == owner {'
    new: 'if existing.owner != 0 {'
