id: MOVE-01
title: an import ignores the revision of the last compaction
origin: own
source: the design of the move from etcd and back
directed:
  package: ./kv/etcd/snapfile
  run: TestRevisionMayBeAboveAllKeys
edits:
  - package: kv/etcd/snapfile
    func: File.survey
    old: 'f.revision = max(f.revision, at.revision)'
    new: '_ = at'
