id: PERM-15
title: a user reads a keyspace with its own CA by making a backup
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestSnapshotsWithholdKeyspacesFromUsers
edits:
  - package: kv/auth
    func: Call.whyWithheld
    old: 'if who.realm.ownCA'
    new: 'if false'
