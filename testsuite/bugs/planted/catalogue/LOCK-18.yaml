id: LOCK-18
title: a waiter takes new keys ahead of it for gone, because its watch does not follow them
origin: own
source: "CORE-24: knowledge from a read and from a watch is merged"
oracles: [locks/out-of-turn, locks/two-holders]
plan: LOCK-16
edits:
  - package: kv/client/core
    func: lockWatch.adopt
    old: 'return bytes.Equal(key, other.Key) }) {'
    new: 'return len(other.Key) > 0 }) {'
