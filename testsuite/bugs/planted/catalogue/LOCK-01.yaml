id: LOCK-01
title: a waiter takes the lock as soon as the previous client is gone, although others are still ahead
origin: external
source: "etcd-io/etcd#11456: the lock was not checked again after the wait"
oracles: [locks]
edits:
  - package: kv/client/core
    func: lockWatch.first
    old: 'len(w.ahead) == 0 && !w.more'
    new: 'len(w.ahead) == 0'
