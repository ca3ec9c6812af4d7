# A mistyped name is accepted while the right keyspace has no majority, and splits its locks.
id: PORT-09
title: a new port opens before all partitions have named their keyspaces
origin: own
source: no system in particular
testbed: in-process
oracles: [etcd/typo]
edits:
  - package: kv/etcd
    func: Server.listKeyspaces
    old: 'r, err := s.do(s.stopping, client.Op{Kind: core.KeyspaceRead, Key: key, Limit: -1})'
    new: 'r, err := s.do(s.stopping, client.Op{Kind: core.KeyspaceRead, Key: key, Limit: -1}); if err != nil { continue }'
