id: MEMB-05b
title: a truncation does not roll the configuration back
origin: external
source: "scylladb/scylladb PR#30936; camunda/camunda#57393; rabbitmq/ra 82e5ca2f"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: State/configuration
edits:
  - package: raft
    func: Raft.merge
    old: 'changed = r.popConfigs(from)'
    new: ''
