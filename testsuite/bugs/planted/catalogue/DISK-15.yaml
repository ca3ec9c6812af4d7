id: DISK-15
title: a node that lost its disk restarts with the same replica id
origin: external
source: "nats-io/nats-server#6888, #2792; cockroachdb/cockroach#756"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Restart/keeps-term
edits:
  - package: kv/node
    func: lifecycle.recoverReplicas
    old: 'if len(l.groups.all) > 0 || l.cfg.Start != StartBootstrap {'
    new: 'if len(l.groups.all) > 0 {'
