id: LEVEL-02
title: a program gives a command its new meaning before the group has the level for it
origin: external
source: "etcd-io/etcd#13514"
oracles: [state-hash]
quick: true
edits:
  - package: kv/machine
    func: sessionTable.newID
    old: 'if !t.store.atLeast(feature.LevelClusterID) {'
    new: 'if t.limits.MaxLevel < feature.LevelClusterID {'
