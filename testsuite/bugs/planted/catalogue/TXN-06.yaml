id: TXN-06
title: locks of keys that a transaction only reads do not survive a restart
origin: external
source: "ydb#18234"
sharded: true
oracles: [serializability, state-hash/diverged]
specification:
  class: covered
  rule: State/locks
edits:
  - package: kv/machine
    func: participant.load
    old: 'p.add(txn)'
    new: |
      p.add(txn)
      for key, l := range p.locks.byKey {
      	if !l.written {
      		delete(p.locks.byKey, key)
      	}
      }
