# If a prepared transaction has locked a key when its lease expires or is revoked, the key is never
# deleted.
id: TTL-08
title: an expired lease is forgotten although one of its keys could not be deleted
origin: external
source: "etcd-io/etcd#10686"
sharded: true
oracles: [model]
edits:
  - package: kv/machine
    func: expiryTable.sweepLeases
    old: 'if complete {'
    new: 'if complete || s.skipped {'
