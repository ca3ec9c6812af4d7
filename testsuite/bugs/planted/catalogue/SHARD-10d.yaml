id: SHARD-10d
title: a driver's transactions do not check the records that they depend on
origin: external
source: "scylladb/scylladb PR#29446"
oracles: [rules/unconditional-records]
quick: true
sharded: true
edits:
  - package: kv/placement
    func: Txn.MachineOps
    old: |
      Value: op.Value, Cond: kvop.CondAbsent}
      if op.IfVersion != 0 {
      	ops[i].Cond, ops[i].CondVersion = kvop.CondVersion, op.IfVersion
      }
    new: 'Value: op.Value}'
