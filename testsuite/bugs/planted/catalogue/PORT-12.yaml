id: PORT-12
title: streams that share a renewal all get the response for the first lease
origin: own
source: "package kv/etcd"
directed:
  package: ./kv/server
  run: TestRenewalsOfStreamsShareEntries
edits:
  - package: kv/etcd
    func: space.joinRenewals
    old: 'first = len(b.ids)'
    new: ''
