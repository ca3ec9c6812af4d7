id: MOVE-02
title: etcdutl finds a lower revision in a snapshot
origin: own
source: the design of the move from etcd and back
directed:
  package: ./kv/etcd/snapfile
  run: TestBuiltFilesAreReadAsTheyWere
edits:
  - package: kv/etcd/snapfile
    func: Snapshot.write
    old: 'newest < s.Revision'
    new: 'newest < 0'
