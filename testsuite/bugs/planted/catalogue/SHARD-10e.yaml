id: SHARD-10e
title: a client keeps using an old table although it knows of a newer one
origin: external
source: "scylladb/scylladb PR#29446"
oracles: [rules/client-keeps-old-table]
sharded: true
edits:
  - package: kv/client/core
    func: routes.refreshAt
    old: |
      case r.newerVersion > r.version:
      	return r.requestedAt.Add(r.cfg.RetryBackoffMax)
    new: ''
