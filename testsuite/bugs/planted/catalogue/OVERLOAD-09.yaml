id: OVERLOAD-09
title: renewals of keyspace leases wait behind the backlog of writes
origin: own
source: "package node, NODE-35"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: backlog.admitWrite
    old: '|| renewsKeyspaceLeases(q.req)'
    new: ''
