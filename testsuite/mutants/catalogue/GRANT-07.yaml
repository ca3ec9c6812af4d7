# A user can find out the value of any key by guessing it in the condition of a transaction.
id: GRANT-07
title: Store.Txn does not authorize its conditions
origin: own
source: no system in particular
testbed: in-process
oracles: [permissions/allowed]
edits:
  - package: kv/grpcio/store
    func: Service.batch
    old: 'batchRequest(items)'
    new: 'batchRequest(items[min(conditions, len(items)):])'
