id: KEYSPACE-12
title: later commands of a batch see the writes of a transaction that has failed
origin: own
source: "package kv/keyspace, ETCD-2"
oracles: [keyspaces, state-hash, node-failure]
edits:
  - package: kv/keyspace
    func: Set.atomically
    old: 'k.undo()'
    new: 'k.endCommand()'
