id: PORT-10
title: a removed address loses its record, and can return with the keyspace of its neighbor
origin: own
source: Holdfast; GATE-5
directed:
  package: ./kv/server
  run: TestRecordKeepsRemovedAddresses
edits:
  - package: kv/server
    func: etcdPorts.record
    old: 'newAddress && (newKeyspace || r.Keyspace == s.Keyspace)'
    new: 'newAddress || newKeyspace || r.Keyspace != s.Keyspace'
