id: TXN-07
title: a replica that installs a snapshot keeps its old promises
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
    old: 'm.leases, m.txns, m.erased = next.leases, next.txns, next.erased'
    new: 'm.leases, m.erased = next.leases, next.erased'
