# A client that takes entries from a queue by deleting them loses the entries.
id: KEYSPACE-23
title: a deletion through etcd's API does not return the previous values
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/etcd
    func: call.deleteRange
    old: 'PrevKvs: resp.GetPrevKvs()'
    new: 'PrevKvs: nil'
