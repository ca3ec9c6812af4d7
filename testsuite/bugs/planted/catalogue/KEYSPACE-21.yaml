# A user who may read one key can watch, or read, all keys from it on.
id: KEYSPACE-21
title: the permission for one key allows an open-ended watch from it
origin: external
source: "etcd 3.7.0: permissions of open-ended watches"
directed:
  package: ./kv/server
  run: TestEtcdWatchesNeedPermission
edits:
  - package: kv/etcd
    func: space.checkKeys
    old: 'if len(end) == 0 {'
    new: 'if len(end) == 0 || end[0] == 0 {'
