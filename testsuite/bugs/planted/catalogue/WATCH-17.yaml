# A watch whose position advances between the prepare and the commit of a transaction never gets the
# transaction's changes in that participant.
id: WATCH-17
title: the changes of a transaction have the index of its prepare, which a watch may have passed
origin: external
source: "cockroachdb/cockroach#117612"
sharded: true
oracles: [watch, model, liveness]
edits:
  - package: kv/machine
    func: participant.commitPrepared
    old: 'p.remove(txn)'
    new: 'for i := range *res.Changes { (*res.Changes)[i].Index = txn.index }; p.remove(txn)'
