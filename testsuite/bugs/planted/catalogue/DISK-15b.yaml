id: DISK-15b
title: a node that lost its disk re-creates the initial replicas of partitions
origin: external
source: "nats-io/nats-server#6888, #2792; cockroachdb/cockroach#756"
sharded: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, placement, crash]
edits:
  - package: kv/placement
    func: State.InitialGroups
    old: 'p.initialStore(node) == store && store != 0'
    new: 'p.initialStore(node) != 0 && store != 0'
