id: LEVEL-01
title: the feature level is raised while a node still runs a program that does not support it
origin: external
source: "etcd-io/etcd#13514"
oracles: [state-hash, crash, recovery, linearizability, read-index]
quick: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Levels.isReady
    old: 'return ok && (store == 0 || r.Store == store) && min(r.Supported, r.Accepted) >= level'
    new: 'return ok || r.Store != store || level > 0'
