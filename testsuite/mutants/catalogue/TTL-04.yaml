id: TTL-04
title: a key that was written again ends with its old lease
origin: own
source: Holdfast, the versions of attachments
directed:
  package: ./kv/machine
  run: TestKeysEndWithTheirLease
edits:
  - package: kv/machine
    func: Machine.expire
    old: 'now.Found && now.Version == version'
    new: 'now.Found && now.Version >= version'
