# Randomized runs stay below the limit on connections.
id: PORT-02
title: one keyspace takes all connections of a node
origin: own
source: "package etcd, GATE-6"
directed:
  package: ./kv/server
  run: TestKeyspaceCannotTakeAllConnections
edits:
  - package: kv/service
    func: Budget.Join
    old: 'b.reserved = p.Size / 2 / int64(p.Tenants)'
    new: 'b.reserved = 0'
