id: LOCK-01
title: the lock is taken as soon as the client before it is gone, though others are before that one
origin: external
source: "etcd-io/etcd#11456: the lock was not checked again after the wait"
quick: true
oracles: [locks]
edits:
  - package: kv/client/core
    func: Lock.watched
    old: 'l.enter(lockReads, now)'
    new: 'l.enter(lockHeld, env.Never)'
