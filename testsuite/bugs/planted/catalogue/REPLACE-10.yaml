id: REPLACE-10
title: a replacement ends below the revision that the old contents have reached meanwhile
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/keyspace
  run: TestKeyspacesFollowTheModel
edits:
  - package: kv/keyspace
    func: space.succeed
    old: 'k.revision < old.revisionAfterDrop()'
    new: 'false'
