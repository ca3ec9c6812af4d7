id: PERM-19
title: a user who may only read cannot open the session of an observer
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestReadersHaveLeasesWithoutKeys
edits:
  - package: kv/etcd
    func: call.grant
    old: 'c.anyKey(auth.Data)'
    new: 'c.anyKey(auth.Write)'
