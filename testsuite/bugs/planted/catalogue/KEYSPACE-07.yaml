id: KEYSPACE-07
title: the revision of a keyspace is stored one command later than its changes
origin: external
source: "etcd-io/etcd#13766"
oracles: [keyspaces, state-hash, node-failure]
quick: true
edits:
  - package: kv/keyspace
    func: Set.atomically
    old: 'k.set(kindState, k.encode())'
    new: |-
      stored := k.state
      stored.revision = before.revision
      k.set(kindState, stored.encode())
