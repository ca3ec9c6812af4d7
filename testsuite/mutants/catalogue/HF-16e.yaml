id: HF-16e
title: a removed node gets the table with the hashes of passwords
origin: own
source: Holdfast, found by review
directed:
  package: ./kv/node
  run: TestOnlyMembersGetTheUsers
specification:
  class: other-layer
edits:
  - package: kv/node
    func: agent.deliverReport
    old: 'o.table = a.tableFor(from)'
    new: 'o.table = a.encoded'
