id: SHARD-10e
title: a client keeps using an old table although it knows of a newer one
origin: external
source: "scylladb/scylladb PR#29446"
directed:
  package: ./kv/client/core
  run: TestHigherVersionIsAskedForOnce
edits:
  - package: kv/client/core
    func: Core.tableAt
    old: |
      case r.heard > r.version:
      	return r.asked.Add(c.cfg.RetryBackoffMax)
    new: ''
