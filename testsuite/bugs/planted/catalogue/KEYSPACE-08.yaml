id: KEYSPACE-08
title: a restarted replica derives the revision of a keyspace from its newest change
origin: external
source: "etcd-io/etcd#17780, xline-kv/Xline#848"
oracles: [keyspaces, state-hash]
edits:
  - package: kv/keyspace
    func: Open
    old: 's.all = append(s.all, k)'
    new: |-
      k.revision = 1
      _ = k.scan(kindChange, kindReplaced, func(record string, _ []byte) (bool, error) {
        k.revision = positionOf(record).revision
        return true, nil
      })
      s.all = append(s.all, k)
