# A user who may only write a key reads its value from the failed condition of a batch with several
# operations.
id: GRANT-03
title: a condition in a batch requires no read permission
origin: external
source: "etcd-io/etcd#21688"
testbed: dialogs
oracles: [dialog]
edits:
  - package: kv/auth
    func: Permit.CheckOps
    old: 'case op.GetCond() != kvpb.Condition_NONE, op.GetLease() != 0:'
    new: 'case len(ops) == 1 && (op.GetCond() != kvpb.Condition_NONE || op.GetLease() != 0):'
