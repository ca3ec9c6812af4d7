# Keys that expire while another expired key is locked, or as part of more keys than one entry may
# delete, disappear without an event.
id: WATCH-14
title: an incomplete sweep does not publish the deletions of expired keys
origin: external
source: "etcd-io/etcd#4262"
sharded: true
oracles: [watch, model, liveness]
edits:
  - package: kv/machine
    func: expiryTable.advance
    old: 'if len(s.deleted) > 0 {'
    new: 'if len(s.deleted) > 0 && !t.leases.overdue {'
