id: LEVEL-02
title: a program gives a command its new meaning before the group has the level for it
origin: external
source: "etcd-io/etcd#13514"
oracles: [state-hash]
quick: true
edits:
  - package: kv/machine
    func: Machine.sessionID
    old: 'if m.feature.level < feature.LevelClusterID {'
    new: 'if m.limits.MaxLevel < feature.LevelClusterID {'
