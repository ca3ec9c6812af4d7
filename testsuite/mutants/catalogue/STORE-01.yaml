# A node loses its leader while a write of Store is in the log. The call gets the trailer, the
# client repeats it on another node, and the write is applied twice.
id: STORE-01
title: Store marks a write whose outcome is unknown as not applied
origin: own
source: no system in particular
testbed: in-process
oracles: [ledger, linearizability, counters, serializability, store]
edits:
  - package: kv/grpcio/store
    func: classify
    old: 'return failf(codes.Unknown, "%s", describe(err, cause))'
    new: 'return failf(codes.Unavailable, "%s", describe(err, cause))'
