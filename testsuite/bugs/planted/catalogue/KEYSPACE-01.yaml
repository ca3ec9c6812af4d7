id: KEYSPACE-01
title: a sweep removes the deletions at the compacted revision
origin: external
source: "etcd-io/etcd#18089, etcd-io/etcd#19179"
oracles: [keyspaces/watch, liveness]
edits:
  - package: kv/keyspace
    func: space.sweep
    old: 'k.swept, k.debt = end, k.debt-paid'
    new: |-
      k.swept, k.debt = end, k.debt-paid
      _ = k.scan(position{revision: k.horizon}.key(), position{revision: k.horizon + 1}.key(), func(record string, value []byte) (bool, error) {
        if c, _ := decodeChange(record, value); !c.head.exists() {
          k.set(record, nil)
        }
        return true, nil
      })
