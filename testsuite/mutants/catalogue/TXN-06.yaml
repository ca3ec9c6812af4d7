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
    func: Machine.loadTxns
    old: 'm.txns.add(p)'
    new: |
      m.txns.add(p)
      for key, l := range m.txns.locks {
      	if !l.written {
      		delete(m.txns.locks, key)
      	}
      }
