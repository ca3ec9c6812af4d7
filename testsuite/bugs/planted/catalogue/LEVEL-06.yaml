# A key that was rewritten with a shorter TTL before the upgrade reports no TTL afterwards, and a
# write that should preserve its TTL makes it permanent.
id: LEVEL-06
title: the upgrade to level 6 indexes an overwritten TTL instead of the current one
origin: external
source: "etcd-io/etcd#6102 (recovering a key that was attached to several leases)"
oracles: [model]
quick: true
edits:
  - package: kv/machine
    func: expiryTable.buildIndex
    old: 'e.version > t.uncommitted[string(key)].version'
    new: 'e.version > 0'
