id: KEYSPACE-16
title: a write to a keyspace is retried without its session
origin: own
source: "package kv/client/core"
oracles: [keyspaces/write]
quick: true
edits:
  - package: kv/client/core
    func: op.fillKeyspace
    old: 'if o.seq != 0 {'
    new: 'if o.seq != 0 && false {'
