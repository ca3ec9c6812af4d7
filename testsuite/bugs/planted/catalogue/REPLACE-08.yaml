id: REPLACE-08
title: a watch skips an imported deletion if the key was put again
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/keyspace
  run: TestLoadedDeletionsAreWatchedAndSwept
edits:
  - package: kv/keyspace
    func: space.followsLoadedDeletion
    old: 'from != k.horizon'
    new: 'true'
