id: KEYSPACE-09
title: a restarted replica forgets a recent compaction, so only the others reject a compacted range
origin: external
source: "etcd-io/etcd#18667"
oracles: [keyspaces, state-hash]
quick: true
edits:
  - package: kv/keyspace
    func: Open
    old: 'from = k.engineKey(kindEnd)'
    new: |-
      k.compacted = min(k.compacted, k.horizon)
      from = k.engineKey(kindEnd)
