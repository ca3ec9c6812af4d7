# TestLoadTrials/reads-etcd finds it with real servers.
id: OVERLOAD-34
title: one read with a long timeout opens the read window for many with short timeouts
origin: own
source: Holdfast, where the node's own reads halved the goodput of a keyspace; CORE-45
directed:
  package: ./kv/client/core
  run: TestPatientReadOpensTheWindowByOneStep
edits:
  - package: kv/client/core
    func: readWindow.adapt
    old: 'limit = min(limit, w.limit+1)'
    new: ''
