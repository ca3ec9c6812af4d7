id: CENSUS-05
title: the churn claims to know the revisions whose events it has trimmed
origin: own
source: "package kv/keyspace, ETCD-12"
oracles: [keyspaces/range]
edits:
  - package: kv/keyspace
    func: churn.trim
    old: 'c.since = c.events[0].revision'
    new: ''
