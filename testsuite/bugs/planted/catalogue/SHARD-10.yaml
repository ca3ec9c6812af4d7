id: SHARD-10
title: a driver decides on what its own replica has applied, and writes without conditions
origin: external
source: "scylladb/scylladb PR#29446"
sharded: true
oracles: [placement/epoch-goes-back, placement/keys-move, placement/two-tables, liveness, log-matching]
specification:
  class: other-layer
edits:
  - package: kv/placement
    func: Txn.MachineOps
    old: |
      Value: op.Value, Cond: kvop.CondAbsent}
      if op.IfVersion != 0 {
      	ops[i].Cond, ops[i].CondVersion = kvop.CondVersion, op.IfVersion
      }
    new: 'Value: op.Value}'
  - package: kv/node/control
    func: Driver.Turn
    old: 'Use(meta).Read('
    new: 'Use(meta).ReadStale('
