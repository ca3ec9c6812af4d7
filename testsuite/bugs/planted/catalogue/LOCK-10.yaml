id: LOCK-10
title: a waiter gives up when its lease ends during an outage
origin: own
source: "Holdfast: no standby took over after a restart of the cluster"
quick: true
oracles: [locks/gave-up]
edits:
  - package: kv/client/core
    func: CanRequeue
    old: 'return errors.Is(err, ErrLeaseLost) || errors.Is(err, ErrLockKeyLost)'
    new: 'return errors.Is(err, ErrLockKeyLost)'
