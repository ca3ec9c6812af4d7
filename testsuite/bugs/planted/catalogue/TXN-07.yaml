id: TXN-07
title: a replica that installs a snapshot keeps its old prepared transactions and decisions
origin: external
source: "cockroach#34548"
sharded: true
oracles: [serializability, state-hash/diverged, liveness]
specification:
  class: covered
  rule: State/decisions
edits:
  - package: kv/machine
    func: Machine.Install
    old: 'm.state, m.stage = next, nil'
    new: |
      stale := *m.participant
      stale.store, stale.versions, stale.executor = next.store, next.restorer.versions, next.executor
      *next.participant, next.coordinator.decisions = stale, m.coordinator.decisions
      next.executor.locks, next.expiries.locks = stale.locks, stale.locks
      m.state, m.stage = next, nil
