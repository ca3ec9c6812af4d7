id: LOCK-09
title: a holder whose key was overwritten keeps the lock
source: "Holdfast: an import into the same cluster gave a lock to two clients"
directed:
  package: ./kv/client/core
  run: TestHoldersNoticeThatTheirKeyIsGone
edits:
  - file: kv/client/core/lockwatch.go
    old: "own && (e.Kind == EventErase || e.Version != w.token)"
    new: "own && e.Kind == EventErase"
