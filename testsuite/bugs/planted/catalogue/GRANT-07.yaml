# A user can find out the value of any key by guessing it in the condition of a transaction.
id: GRANT-07
title: Store.Txn does not authorize its conditions
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog]
edits:
  - package: kv/service
    func: Service.Batch
    old: 'p.CheckOps(ops)'
    new: 'p.CheckOps(slices.DeleteFunc(slices.Clone(ops), hasCondition))'
