# In simulated runs, hardly any write gets between the start of a long query and its job.
id: KEYSPACE-27
title: a long query reads heads from the cache, which later commands have changed
origin: own
source: "package kv/keyspace, ETCD-13"
directed:
  package: ./kv/keyspace
  run: TestKeyspacesFollowTheModel
edits:
  - package: kv/keyspace
    func: recordCache.frozen
    old: 'onlyChanges: true'
    new: 'onlyChanges: false'
