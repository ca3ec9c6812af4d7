id: LOCK-09
title: a holder whose key was overwritten keeps the lock
origin: own
source: "Holdfast: an import into the same cluster gave a lock to two clients"
oracles: [locks/kept-without-key]
edits:
  - package: kv/client/core
    func: lockWatch.update
    old: 'case bytes.Equal(c.Key, w.keys[0]):'
    new: 'case bytes.Equal(c.Key, w.keys[0]) && c.Erased:'
