# A node loses its leader while a write of Store is in the log. The call gets the trailer, the
# client repeats it on another node, and the write is applied twice.
id: STORE-01
title: Store marks a write whose outcome is unknown as not applied
origin: own
source: no system in particular
testbed: in-process
oracles: [ledger, linearizability, counters, serializability, store, etcd/history]
edits:
  - package: kv/service
    func: Service.Execute
    old: 'Classify(err, cause)'
    new: 'Classify(notApplied(ctx, err), cause)'
