# A counter with a TTL becomes permanent with its first increment.
id: STORE-02
title: Store ignores keep_ttl in an increment
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/grpcio/store
    func: operationItem
    old: 'KeepTTL: r.Increment.GetKeepTtl()'
    new: 'KeepTTL: false'
