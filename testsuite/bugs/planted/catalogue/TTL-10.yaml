# After PutWithTTL and then PutKeepTTL of one key in a transaction, the key has the TTL from before
# the transaction, so a new key never expires.
id: TTL-10
title: a transaction that sets a TTL and then preserves it loses the TTL
origin: external
source: "redis/redis#3397 (the symptom: SET EX and INCR in one transaction leave no TTL)"
oracles: [model]
quick: true
edits:
  - package: kv/client/core
    func: Tx.PutKeepTTL
    old: 'if k.setsTTL() {'
    new: 'if k.setsTTL() && k.writes[len(k.writes)-1].TTL == 0 {'
