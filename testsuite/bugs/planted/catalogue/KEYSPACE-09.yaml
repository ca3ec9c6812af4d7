id: KEYSPACE-09
title: a restarted replica forgets a recent compaction, so only the others reject a compacted range
origin: external
source: "etcd-io/etcd#18667"
oracles: [keyspaces, state-hash]
quick: true
edits:
  - package: kv/keyspace
    func: Open
    old: 's.all = append(s.all, k)'
    new: |-
      k.compacted = min(k.compacted, k.horizon)
      s.all = append(s.all, k)
