id: LOCK-01
title: the lock is taken as soon as the client before it is gone, though others are before that one
source: "etcd-io/etcd#11456: the lock was not checked again after the wait"
quick: true
oracles: [locks]
edits:
  - file: kv/client/core/lock.go
    old: |2
      	case l.watch.previousGone:
      		l.enter(lockReads, now)
    new: |2
      	case l.watch.previousGone:
      		l.enter(lockHeld, env.Never)
