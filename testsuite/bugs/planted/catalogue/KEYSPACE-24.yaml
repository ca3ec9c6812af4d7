# The clients of the randomized runs took every error for the effect of a fault, and so checked
# nothing.
id: KEYSPACE-24
title: etcd's port rejects every request to a keyspace as unavailable
origin: own
source: "docs/reference/etcd-api.md: every node serves a keyspace"
testbed: in-process
oracles: [liveness]
edits:
  - package: kv/etcd
    func: call.execute
    old: 'req.Bytes = 2 * len(op.Value)'
    new: |
      if len(op.Key) > 0 {
        return r, statusOf(context.DeadlineExceeded)
      }
