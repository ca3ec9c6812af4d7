id: HF-16e
title: a removed node gets the table with the hashes of passwords
source: Holdfast, found by review
directed:
  package: ./kv/node
  run: TestOnlyMembersGetTheUsers
edits:
  - file: kv/node/drive.go
    old: "o.table = a.tableFor(from)"
    new: "o.table = a.encoded"
