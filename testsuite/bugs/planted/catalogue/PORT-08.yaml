# Kubernetes requires a leader, and cannot watch through that node until it restarts.
id: PORT-08
title: after one outage a node ends every watch that requires a leader
origin: own
source: no system in particular
testbed: in-process
oracles: [cut-off]
edits:
  - package: kv/etcd
    func: space.follow
    old: 'f.healthy, f.fail = context.WithCancelCause(context.Background())'
    new: ''
