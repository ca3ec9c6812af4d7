id: COMM-20
title: entries are applied to the state machine before they are committed
origin: external
source: "elastic/elasticsearch#20031 (dirty reads); aphyr RethinkDB 2.2.3 report (dirty reads)"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Apply/within-commit
edits:
  - package: raft
    func: Raft.Applicable
    old: 'return max(r.log.snapIndex, min(r.commit, r.log.durable)) }'
    new: 'return max(r.log.snapIndex, r.log.durable) }'
