id: REPLACE-01
title: a replacement deletes the keys of a keyspace when it begins
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/keyspace
  run: TestReplacementsAreExportedOnceFinished
edits:
  - package: kv/keyspace
    func: Set.replaces
    old: 'l.Step == etcdpb.Load_REPLACE && hasContents'
    new: 'false && hasContents'
