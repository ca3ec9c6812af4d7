id: PERM-16
title: a user backs up any keyspace through a node that does not serve it
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestSnapshotsWithholdKeyspacesFromUsers
edits:
  - package: kv/auth
    func: Call.whyWithheld
    old: 'c.HasNoPort != nil && c.HasNoPort(name)'
    new: 'true'
