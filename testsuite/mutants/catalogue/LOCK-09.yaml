id: LOCK-09
title: a holder whose key was overwritten keeps the lock
origin: own
source: "Holdfast: an import into the same cluster gave a lock to two clients"
oracles: [locks/kept-without-key]
edits:
  - package: kv/client/core
    func: lockWatch.update
    old: 'own && (e.Kind == EventDelete || e.Version != w.token)'
    new: 'own && e.Kind == EventDelete'
