id: PERM-18
title: only the first key of a lease is checked against a user's prefixes
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/keyspace
  run: TestLeaseAccessCoversEveryKey
edits:
  - package: kv/keyspace
    func: space.checkLease
    old: 'if next == nil'
    new: 'if true'
