# A key that was written shortly before a large batch overwrites or deletes it returns to its older
# value on that replica.
id: ENGINE-03
title: a large batch bypasses the write buffer, whose older values then hide it
origin: external
source: "etcd-io/etcd#13954 (review: the read buffer serves data that the database has deleted)"
testbed: in-process
oracles: [ledger, watch, linearizability, state-hash]
edits:
  - package: kv/storage
    func: Pebble.write
    old: 'if err := p.drain(); err != nil {'
    new: 'if !b.ranges { return p.commit(b.b) }; if err := p.drain(); err != nil {'
